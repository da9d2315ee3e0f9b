"""What level 9 stores about access: accounts, SCRAM credentials, ACLs, delegation tokens, console sessions and owners.

Tokens and a rotation's old password last a century. A console session lasts 8 hours, so it is stored and opened, but not compared."""

import base64
import contextlib
import functools
import hashlib
import json
import re
import urllib.parse
import urllib.request
from collections.abc import Iterator
from typing import Any

import spare_broker
import stored_kafka
from contents import Contents
from kafka.admin import UserScramCredentialUpsertion
from local_cluster import MANAGEMENT_PORT, admin, amqp, eventually, management
from scram_client import Connection
from stored_kafka import CENTURY_MS

# The user, the password, and the bits of the SCRAM mechanism. The last three are refused.
LOGINS = [("app", "current", 256), ("app", "current", 512), ("app", "previous", 512), ("kafka", "short", 256), ("kafka", "long", 512),
          ("rabbit", "example", 512), ("app", "wrong", 256), ("kafka", "short", 512), ("gone", "example", 512)]
# Each account is allowed the first by name and the second by prefix. It is denied the third, and has no ACL for the last.
TOPICS = ("orders", "timed", "trimmed", "grown")
GRANTS: dict[str, Any] = {
    "tags": ["editor", "management"],
    "acls": [{"resource": "topic", "name": "orders", "operation": "read"},
             {"resource": "topic", "name": "t", "is_prefix": True, "operation": "write", "host": "127.0.0.0/8"},
             {"resource": "topic", "name": "trimmed", "operation": "all", "is_deny": True},
             {"resource": "group", "name": "*", "operation": "read"},
             {"resource": "transactional_id", "name": "paying", "operation": "write", "host": "127.0.0.1"},
             {"resource": "cluster", "name": "kafka-cluster", "operation": "describe_configs"},
             {"resource": "delegation_token", "name": "other", "operation": "describe"},
             {"resource": "user", "name": "User:shop", "operation": "create_tokens"}],
    "permissions": {"shop": {"configure": "^$", "write": ".*", "read": r"^(?!amq\.).*"}},
    "topic_permissions": [{"vhost": "shop", "exchange": "amq.topic", "write": "^eu", "read": "^us"}],
    "quotas": {"producer_byte_rate": 1e6, "controller_mutation_rate": 10.0},
    "limits": {"max-connections": 5},
}
OWNED = [("topic", "", "zoned"), ("queue", "stock", "overridden"), ("exchange", "stock", "deep"), ("group", "", "paused"),
         ("user", "", "app"), ("schema", "", "avro"), ("contract", "", "observed")]


def write(part: str) -> None:
    """Needs the spare broker."""
    write_users(part)
    acls = [{"principal": "User:*", "acl": {"resource": "group", "name": f"{part}-{name}", "operation": "describe"}}
            for name in ("kept", "deleted")]
    admin("acls", "POST", acls, spare_broker.ID)
    admin("acls", "DELETE", acls[1:], spare_broker.ID)
    with logged_in(f"{part}-app", "current") as connection:
        connection.renew_token(connection.create_token("shop"), CENTURY_MS)
        connection.expire_token(connection.create_token("shop"))
    open_console()
    log_out(open_console())
    write_owners(part)


def write_users(part: str) -> None:
    admin(f"users/{part}-app", "PUT", {"password": "previous"})
    admin(f"users/{part}-app", "PUT", {"password": "current", "overlap_ms": CENTURY_MS, "grants": GRANTS})
    admin(f"users/{part}-gone", "PUT", {"password": "example", "grants": GRANTS})
    admin(f"users/{part}-gone", "DELETE")
    management(f"users/{part}-rabbit", "PUT", {"password": "example", "tags": ""})
    md5 = base64.b64encode(b"salt" + hashlib.md5(b"saltexample").digest()).decode()
    management(f"users/{part}-md5", "PUT", {"password_hash": md5, "hashing_algorithm": "rabbit_password_hashing_md5", "tags": "management"})
    with stored_kafka.client() as kafka:
        for bits, password, iterations in ((256, "short", 4096), (512, "long", 8192)):
            change = UserScramCredentialUpsertion(f"{part}-kafka", f"SCRAM-SHA-{bits}", password, iterations)
            stored_kafka.assert_equal(kafka.alter_user_scram_credentials([change]), {f"{part}-kafka": None})


def write_owners(part: str) -> None:
    for kind, vhost, name in OWNED:
        owned = {"kind": kind, "vhost": vhost, "name": f"{part}-{name}"}
        owner = {"installation": "production", "namespace": "shop", "name": name, "uid": f"uid-{part}-{kind}", "created": kind != "queue"}
        admin("owners", "POST", {"object": owned, "expected": None, "owner": owner})
        if kind == "topic":
            manifest = {"apiVersion": "millrace.dev/v1alpha1", "kind": "Topic", "metadata": {"name": name}, "spec": {"partitions": 1}}
            assert admin("applied", "PUT", {"object": owned, "uid": owner["uid"], "manifest": json.dumps(manifest)})


def console(browser: urllib.request.OpenerDirector, page: str, **form: str) -> bytes:
    origin = f"http://127.0.0.1:{MANAGEMENT_PORT}"
    body = urllib.parse.urlencode(form).encode() or None
    with browser.open(urllib.request.Request(f"{origin}/console/{page}", body, {"Origin": origin})) as answer:
        return bytes(answer.read())


def open_console() -> urllib.request.OpenerDirector:
    browser = urllib.request.build_opener(urllib.request.HTTPCookieProcessor)
    assert b"<h1>Overview</h1>" in console(browser, "login", user="guest", password="guest")
    return browser


def log_out(browser: urllib.request.OpenerDirector) -> None:
    console(browser, "logout", token=re.findall(r'name="?token"? value="([^"]+)"', console(browser, "").decode())[0])


@contextlib.contextmanager
def logged_in(user: str, password: str, is_token: bool = False) -> Iterator[Connection]:
    with contextlib.closing(Connection(spare_broker.SASL_PORT)) as connection:
        assert connection.log_in(user, password, 512, is_token), f"{user} cannot log in"
        yield connection


def read(parts: tuple[str, ...]) -> Contents:
    found: Contents = {f"account {user['name']}": user for user in admin("users")}
    for ownership in admin("owners"):
        owned = ownership["object"]
        found[f"owner of {owned['kind']} {owned['name']}"] = ownership | {"applied": admin(f"applied?{urllib.parse.urlencode(owned)}")}
    with stored_kafka.client() as kafka:
        for user, described in kafka.describe_user_scram_credentials().items():
            found[f"scram credentials of {user}"] = sorted([int(of["mechanism"]), of["iterations"]] for of in described["credential_infos"])
    for part in parts:
        found[f"login of {part}-md5"] = management("whoami", login=f"{part}-md5:example")["name"]
        with amqp(2, "shop", f"{part}-app:previous") as connection:
            found[f"amqp login of {part}-app"] = connection.is_open
    return found


def read_logins(parts: tuple[str, ...]) -> Contents:
    """Needs the spare broker, which has just copied the stored metadata."""
    found: Contents = {f"acl {acl['principal']} {acl['acl']['resource']} {acl['acl']['name']}": acl
                       for acl in admin("acls", broker=spare_broker.ID)}
    with logged_in("shop", "example") as connection:
        found["topics of a super user"] = {topic: connection.topic_error(topic) for topic in TOPICS}
    for part in parts:
        found |= eventually(functools.partial(read_rights, part))
        for name, password, bits in LOGINS:
            with contextlib.closing(Connection(spare_broker.SASL_PORT)) as connection:
                found[f"login of {part}-{name} with {password} by scram {bits}"] = connection.log_in(f"{part}-{name}", password, bits)
    return found


def read_rights(part: str) -> Contents:
    with logged_in(f"{part}-app", "current") as connection:
        found = {f"topics of {part}-app": {topic: connection.topic_error(topic) for topic in TOPICS}}
        tokens = connection.tokens()
    for token in tokens:
        with logged_in(token["id"], token["hmac"], is_token=True) as connection:
            token["topics"] = {topic: connection.topic_error(topic) for topic in TOPICS}
    return found | {f"tokens of {part}-app": tokens}
