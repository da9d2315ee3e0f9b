"""Logins, roles, ACLs and permissions, on a cluster with TLS and an authorizer."""

import base64
import http.server
import json
import threading

import pytest
import yaml
from clients import ROUTES, Session, Tab
from lib.wait import until

NOTHING = {"vhost": "/", "configure": "", "write": "", "read": ""}


def acls(*operations):
    return [{"resource": resource, "name": "*", "operations": list(operations)} for resource in ("Topic", "Group")]


# The first letter of each name stands for the user in the table below. `a` is local mode's administrator.
USERS = {
    "outsider": {"tags": ["management"]},
    "monitor": {"tags": ["monitoring"]},
    "policymaker": {"tags": ["policymaker"], "permissions": [NOTHING]},
    "reader": {"tags": ["management"], "permissions": [NOTHING | {"read": ".*"}], "acls": acls("Read")},
    "writer": {"tags": ["management"], "permissions": [{"vhost": "/", "configure": ".*", "write": ".*", "read": ".*"}], "acls": acls("All")},
    "queues-only": {"tags": ["management"], "permissions": [NOTHING | {"read": ".*"}]},
}
ALL, IN_VHOST = "omprwqa", "prwqa"
TOPIC, QUEUE = "kind=topic&name=secret.dlq", "kind=queue&name=secret-queue"
GROUP, EXCHANGE = "kind=group&name=secret-group", "kind=exchange&name=secret-exchange"
# The users that may GET and POST. None: the page has no form. FORM is incomplete, so it destroys nothing.
RIGHTS = [
    *((path, ALL, None) for path in ("", "search?q=e", "map", "map?view=table", "topics", "groups", "queues", "exchanges", "messages")),
    *((path, ALL, None) for path in ("dead-letters", "schemas", "connections", "policies", "route", "retained", "mqtt-sessions")),
    *((path, ALL, "wa") for path in ("topic-new", "queue-new", "exchange-new")),
    *((f"{path}?{TOPIC}", "rwa", None) for path in ("topic", "map", "messages", "message", "download", "letters")),
    *((f"{path}?{QUEUE}", "rwqa", None) for path in ("messages", "message", "download", "letters", "parked")),
    *((f"{path}?kind=queue&name=secret-stream", "rwa", None) for path in ("messages", "message", "download")),
    *((f"delete?{target}", "wa", "wa") for target in (TOPIC, QUEUE, GROUP, EXCHANGE)),
    *((f"publish?{target}", "wa", "wa") for target in (TOPIC, QUEUE, EXCHANGE)),
    *((f"{path}?name=app", "a", "a") for path in ("user-edit", "user-delete", "permission")),
    *((path, "a", None) for path in ("users", "user?name=app", "definitions-export")),
    (f"topic-edit?{TOPIC}", "wa", "wa"),
    (f"manifest?{TOPIC}", "wa", None),
    (f"group?{GROUP}", "rwa", None),
    (f"group-reset?{GROUP}&to=earliest", "rwa", "rwa"),
    (f"group-pause?{GROUP}&resume=1", "wa", "wa"),
    (f"queue?{QUEUE}", IN_VHOST, None),
    (f"queue-edit?{QUEUE}", "wa", "wa"),
    (f"queue-purge?{QUEUE}", "rwqa", "rwqa"),
    (f"unpark?{QUEUE}&resolution=skip&all=1", "rwqa", "rwqa"),
    (f"exchange?{EXCHANGE}", IN_VHOST, None),
    (f"route?{EXCHANGE}", IN_VHOST, None),
    (f"bind?{EXCHANGE}", "rwqa", "wa"),
    (f"unbind?{EXCHANGE}&binding=gone", "rwqa", "rwqa"),
    (f"replay?{QUEUE}", "rwqa", "wa"),
    (f"replay?{QUEUE}&source=origin", "rwqa", "wa"),
    (f"replay?{QUEUE}&move=1", "rwqa", "wa"),
    (f"replay?{TOPIC}&source=origin&group=secret-group", "rwa", "wa"),
    (f"replay?{TOPIC}&drop=1", "rwa", "wa"),
    (f"job?{QUEUE}&id=first", "rwqa", "wa"),
    *((f"{path}?name=gone", "rwqa", None) for path in ("retained-message", "retained-download", "mqtt-session")),
    *((f"{path}?name=absent", "wa", "wa") for path in ("retained-delete", "mqtt-session-delete")),
    ("brokers", "ma", None),
    ("backups", "ma", None),
    ("links", "ma", None),
    ("link?name=gone", "ma", None),
    *((path, "a", "a") for path in ("backup-new", "backup-delete?name=gone", "restore", "restore-finish")),
    ("restore-job?id=gone", "ma", "a"),
    ("drain?broker=0&cancel=1", "a", "a"),
    ("schema?name=secret-value", "rwa", None),
    ("schema-trial?name=secret-value", "rwa", "rwa"),
    ("contract?name=secret-contract", "rwa", None),
    ("ledger?name=secret-consumer@1", "rwa", None),
    ("effect?name=secret-consumer@1", "a", "a"),
    ("connection?name=gone", ALL, ALL),
    ("policy?name=secret-policy", "pa", "pa"),
    ("policy?operator=1", "pa", "a"),
    ("policy-delete?name=secret-policy", "pa", "pa"),
    ("definitions", "a", "a"),
]
FORM = {"name": "new", "vhost": "/", "type": "queue", "destination": "secret-queue", "pattern": "^none$", "apply_to": "queues"}


def resource(kind, name, spec):
    reference = {} if kind == "BrokerCluster" else {"clusterRef": {"name": "main"}}
    return {"apiVersion": "millrace.dev/v1alpha1", "kind": kind, "metadata": {"name": name}, "spec": reference | spec}


def broker_cluster(config):
    return resource("BrokerCluster", "main", {"replicas": 1, "storage": {"size": "2Gi"}, "config": config})


@pytest.fixture(scope="module")
def cluster(start):
    contract = {"appliesTo": {"topics": ["secret"]}, "consumers": [{"name": "secret-consumer", "resultVersion": 1, "accepts": [1], "http": {}}]}
    resources = [resource("User", name, spec) for name, spec in USERS.items()] + [
        resource("Topic", "secret", {"partitions": 1}),
        resource("Schema", "secret-value", {"type": "Json", "versions": [{"text": "{}"}]}),
        resource("EventContract", "secret-contract", contract),
    ]
    cluster = start(1, "--tls", manifests=yaml.safe_dump_all(json.loads(json.dumps(resources))))
    cluster.env = {key: value for key, value in cluster.env.items() if not key.startswith("MILLRACE_")} | {"MILLRACE_CREDENTIALS": str(cluster.data / "users/admin")}
    for command in (
        "topic put secret.dlq",
        "topic produce secret.dlq",
        "group seek secret-group --topic secret.dlq --to earliest --execute --create",
        "queue put secret-queue --argument x-group-key=k --argument x-max-parked=9",
        "queue put secret-stream --type stream --argument x-topic=secret.dlq",
        "exchange put secret-exchange --type fanout",
        "dlq replay secret-queue --id first",
        "publish --queue secret-queue",
        'amqpctl set_policy secret-policy ^none$ {"max-length":1}',
        "amqpctl add_user app secret",
    ):
        cluster.run(*command.split(), stdin="body\n")
    return cluster


def session_of(cluster, user):
    return Session(cluster).log_in(user, (cluster.data / "users" / user / "password").read_text())


def test_every_route_with_every_role(cluster):
    assert {path.split("?")[0] for path, _, _ in RIGHTS} == ROUTES - {"logout"}
    sessions = {user[0]: session_of(cluster, user) for user in [*USERS, "admin"]}
    until("the group", lambda: "secret-group" in sessions["a"].request("groups").text)
    wrong = []
    for path, getters, posters in RIGHTS:
        assert Session(cluster).request(path).headers["Location"].startswith("login"), path
        # A hidden contract looks like a missing one.
        denied, shown = 404 if path.startswith(("contract", "ledger")) else 403, 404 if "gone" in path else 200
        for letter, session in sessions.items():
            got, posted = session.request(path), session.request(path, FORM).status
            if got.status != (shown if letter in getters else denied) or (letter in "om" and "secret" in got.text and "secret" not in path):
                wrong.append(f"GET {path} by {letter}: {got.status}")
            if posted not in ((403, 405) if posters is None else (200, 303, 400, 404, 422) if letter in posters else (403,)):
                wrong.append(f"POST {path} by {letter}: {posted}")
    assert not wrong, "\n".join(wrong)
    assert "secret.dlq" not in sessions["q"].request("map").text and "secret.dlq" in sessions["r"].request("map").text
    assert sessions["a"].request("user-edit?name=reader", {"tags": "administrator"}).status == 409


def test_a_form_creates_no_internal_topic(cluster):
    assert session_of(cluster, "writer").request("topic-new", {"name": "__transaction_state"}).status == 403


def test_each_post_needs_its_token_and_our_origin(cluster):
    session, other = session_of(cluster, "admin"), session_of(cluster, "admin")
    for path in ROUTES:
        for token in ("", other.token):
            answer = session.request(path, {"token": token})
            assert answer.status == 403 and "belongs to another login" in answer.text, path
    for path in ROUTES | {"login"}:
        for sender in ("", "null", "https://localhost:1"):
            answer = session.request(path, {}, Origin=sender)
            assert answer.status == 403 and "not sent from the console" in answer.text, path


def test_the_cookie_and_basic_authentication_each_open_only_their_own_paths(cluster):
    password = (cluster.data / "users/admin/password").read_text()
    answer = Session(cluster).request("login?next=//example.com/", {"user": "admin", "password": password})
    assert answer.headers["Set-Cookie"].endswith("; HttpOnly; SameSite=Strict; Secure") and answer.headers["Location"] == "./"
    basic, session = "Basic " + base64.b64encode(f"admin:{password}".encode()).decode(), session_of(cluster, "admin")
    assert [session.request(path).status for path in ("/api/overview", "")] == [401, 200]
    assert [session.request(path, Cookie="", Authorization=basic).status for path in ("/api/overview", "")] == [200, 303]
    headers = session.request("").headers
    assert (headers["Cache-Control"], headers["X-Content-Type-Options"]) == ("no-store", "nosniff")
    assert headers["Content-Security-Policy"].startswith("default-src 'none'; script-src 'self';")


def test_a_session_ends_with_a_logout_and_with_a_change_of_its_user(cluster):
    cluster.run("amqpctl", "add_user", "brief", "one")
    assert "needs one of the tags" in Session(cluster).request("login", {"user": "brief", "password": "one"}).text
    assert "password is wrong" in Session(cluster).request("login", {"user": "brief", "password": "two"}).text
    cluster.run("amqpctl", "set_user_tags", "brief", "monitoring")
    for end in (
        lambda session: session.request("logout", {}),
        lambda _: [Session(cluster).log_in("brief", "one") for _ in range(20)],
        lambda _: cluster.run("amqpctl", "set_user_tags", "brief", "management"),
        lambda _: cluster.run("amqpctl", "change_password", "brief", "two"),
    ):
        session = Session(cluster).log_in("brief", "one")
        assert session.request("logout").status == 303 and session.request("").status == 200
        end(session)
        assert session.request("").status == 303


def test_a_change_is_logged_with_its_user(cluster):
    assert session_of(cluster, "writer").request("topic-new", {"name": "audited"}).status == 303
    until("the log", lambda: any("writer" in line and "/v1/topics/audited" in line for line in (cluster.data / "broker-0.log").read_text().splitlines()))


def test_off_serves_no_console(start):
    session = Session(start(1, manifests=yaml.safe_dump(broker_cluster({"millrace.console": "off"}))))
    assert [session.request(path).status for path in ("", "login", "/")] == [404, 404, 200]


@pytest.fixture(scope="module")
def read_only(start):
    return start(1, manifests=yaml.safe_dump(broker_cluster({"millrace.console": "read-only"})))


def test_read_only_refuses_changes(read_only):
    read_only.run("queue", "put", "kept")
    session = Session(read_only).log_in()
    assert "Purge" not in session.request("queue?name=kept").text
    for path in ("delete?kind=queue&name=kept", "publish?kind=queue&name=kept", "topic-new", "drain?broker=0"):
        answer = session.request(path, {"confirm": "kept", "name": "new"})
        assert answer.status == 403 and "millrace.console is read-only" in answer.text, path


def test_without_an_authorizer_topics_go_by_the_permissions_of_the_default_vhost(read_only):
    for command in ("topic put ours", "topic put theirs", "amqpctl add_user team pw", "amqpctl set_user_tags team management", "amqpctl set_permissions team ^$ ^$ ^ours"):
        read_only.run(*command.split())
    session = Session(read_only).log_in("team", "pw")
    assert [session.request(f"messages?kind=topic&name={name}").status for name in ("ours", "theirs")] == [200, 403]
    assert "theirs" not in session.request("topics").text
    for command in ("amqpctl add_vhost ours2", "queue put log --type stream --vhost ours2"):
        read_only.run(*command.split())
    assert [one.request("messages?kind=topic&name=ours2.log").status for one in (session, Session(read_only).log_in())] == [403, 200]


def test_the_console_works_under_the_prefix_of_a_proxy(read_only, browser):
    class Proxy(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            upstream = http.client.HTTPConnection("localhost", 15672 + read_only.offset)
            headers = {name: value for name, value in self.headers.items() if name != "Host"}
            upstream.request(self.command, self.path.removeprefix("/mq"), self.rfile.read(int(self.headers["Content-Length"] or 0)), headers)
            response = upstream.getresponse()
            self.send_response_only(response.status)
            for header in response.getheaders():
                self.send_header(*header)
            self.end_headers()
            self.wfile.write(response.read())

        do_POST = do_GET

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Proxy) as proxy:
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        tab = Tab(browser, f"http://127.0.0.1:{proxy.server_port}/mq/")
        tab.go("")
        tab.submit("Log in", user="guest", password="guest")
        tab.click("Topics")
        assert (tab.page.url, tab.faults) == (tab.base + "console/topics", [])
        assert [cookie["path"] for cookie in tab.page.context.cookies()] == ["/mq/console"]
        tab.page.close()
        proxy.shutdown()


def test_a_form_needs_the_rights_of_its_effect_on_a_topic(start):
    everything = {"vhost": "/", "configure": ".*", "write": ".*", "read": ".*"}
    grants = [*acls("Read"), {"resource": "Topic", "name": "mine", "operations": ["Write"]}]
    resources = [resource("User", "ann", {"tags": ["management"], "permissions": [everything], "acls": grants}),
                 resource("EventContract", "unattached", {})]
    cluster = start(1, "--tls", manifests=yaml.safe_dump_all(json.loads(json.dumps(resources))))
    cluster.env = {key: value for key, value in cluster.env.items() if not key.startswith("MILLRACE_")} | {"MILLRACE_CREDENTIALS": str(cluster.data / "users/admin")}
    for command in ("topic put billing.dlq", "topic put mine", "queue put log --type stream", "queue put plain", "queue put letters"):
        cluster.run(*command.split())
    ann, job = session_of(cluster, "ann"), {"id": "job", "counted": "1"}
    limit = {"shown": "", "arguments": "x-max-length-bytes=1"}
    statuses = {
        "send letters elsewhere": ann.request("replay?kind=topic&name=billing.dlq&to=mine", job).status,
        "limit a stream": ann.request("queue-edit?kind=queue&name=log", limit).status,
        "replay to a stream": ann.request("replay?kind=queue&name=letters&source=log", job).status,
        "see a contract without objects": ann.request("contract?name=unattached").status,
    }
    assert statuses == dict.fromkeys(statuses, 403) | {"see a contract without objects": 404}
    assert ann.request("queue-edit?kind=queue&name=plain", limit).status == 303
    assert ann.request("replay?kind=queue&name=letters&source=plain", job).status == 303


def test_a_message_is_decoded_only_with_a_schema_that_the_user_may_read(start):
    def schema(subject, field):
        text = json.dumps({"type": "record", "name": "R", "fields": [{"name": field, "type": "int"}]})
        return resource("Schema", subject, {"type": "Avro", "versions": [{"text": text}]})

    reads = [{"resource": "Topic", "name": "mine", "operations": ["Read"]}]
    resources = [resource("User", "ann", {"tags": ["management"], "acls": reads}), schema("mine-value", "own_field"), schema("pay-value", "hidden_field")]
    cluster = start(1, "--tls", manifests=yaml.safe_dump_all(json.loads(json.dumps(resources))))
    cluster.env = {key: value for key, value in cluster.env.items() if not key.startswith("MILLRACE_")} | {"MILLRACE_CREDENTIALS": str(cluster.data / "users/admin")}
    cluster.run("topic", "put", "mine", "--partitions", "1")
    cluster.run("topic", "produce", "mine", stdin="\0\0\0\0\1\2\n\0\0\0\0\2\2\n")
    for user, expected in [("admin", [True, True]), ("ann", [True, False])]:
        page = session_of(cluster, user).request("messages?kind=topic&name=mine").text
        assert ["own_field" in page, "hidden_field" in page] == expected, user
