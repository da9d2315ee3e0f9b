"""Logins at a real OpenID Connect provider, in Chromium and in the terminal, and the rights that its tokens give."""

import json
import os
import re
import ssl
import subprocess
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from urllib.parse import parse_qs, urlencode, urlsplit

import pika
import pytest
from clients import Session, origin
from confluent_kafka import KafkaError, Producer
from lib.ports import free_offset
from lib.terminal import Terminal
from lib.wait import DEADLINE_S, until
from pika.exceptions import AMQPConnectionError, ChannelClosedByBroker, ConnectionClosedByBroker
from playwright.sync_api import expect

GROUPS = {"ann": ["ops"], "bob": ["shop", "viewers"], "eve": ["guests"]}
TOKENS_BYTES_MAX = 11_000
MANIFESTS = """
apiVersion: v1
kind: Secret
metadata: {name: console}
stringData: {client-secret: "s3cret +:%%"}
---
apiVersion: millrace.dev/v1alpha1
kind: BrokerCluster
metadata: {name: main}
spec:
  storage: {size: 10Gi}
  config: {sasl.oauthbearer.clock.skew.seconds: 2}
  security:
    oauth:
      issuer: %(issuer)s
      jwksUrl: %(issuer)s/jwks
      audience: millrace
      scopePrefix: rabbitmq.
      groupsClaim: groups
      groups:
        - {name: ops, scopes: ["tag:administrator"]}
        - {name: viewers, scopes: ["tag:monitoring"]}
        - {name: shop, scopes: ["tag:management", "read:%%2F/shop.*"]}
      console: {clientId: console, clientSecretName: console, url: "%(console)s"}
"""


class Provider:
    def __init__(self, redirect_uri):
        command = ["node", Path(__file__).with_name("provider.cjs"), redirect_uri]
        env = os.environ | {"NODE_PATH": f"{os.environ['NODE_PACKAGES']}/node_modules"}
        self.process = subprocess.Popen(command, env=env, stdout=subprocess.PIPE, text=True)
        self.issuer = next(line.strip() for line in self.process.stdout if line.startswith("http"))

    def post(self, path, body):
        with urllib.request.urlopen(f"{self.issuer}/{path}", body.encode(), DEADLINE_S) as answer:
            return json.load(answer)

    def set(self, **change):
        self.post("control", json.dumps(change))

    def token(self, *scopes, groups=()):
        """For the user `app`."""
        self.set(groups=GROUPS | {"app": groups})
        form = {"grant_type": "client_credentials", "client_id": "app", "client_secret": "app", "scope": " ".join(scopes)}
        return self.post("token", urlencode(form))["access_token"]


@pytest.fixture(scope="module")
def offset():
    with free_offset() as claimed:
        yield claimed


@pytest.fixture(scope="module")
def both(tmp_path_factory, offset):
    folder = tmp_path_factory.mktemp("cluster")
    console = f"https://localhost:{15672 + offset}/console/"
    provider = Provider(f"{console}oidc-callback")
    try:
        (folder / "main.yaml").write_text(MANIFESTS % {"issuer": provider.issuer, "console": console})
        cluster = Terminal(folder, 2, ("--port-offset", offset, "--tls", "-f", folder / "main.yaml"))
        yield provider, cluster
        cluster.stop()
    finally:
        provider.process.terminate()
        provider.process.wait()


@pytest.fixture
def provider(both):
    both[0].set(groups=GROUPS, lifetime=600, padding="", isDown=False, areKeysDown=False, renews=True)
    return both[0]


@pytest.fixture
def cluster(both):
    return both[1]


@pytest.fixture
def page(browser):
    context = browser.new_context(ignore_https_errors=True)
    context.set_default_timeout(DEADLINE_S * 1000)
    yield context.new_page()
    context.close()


def sign_in(page, user):
    page.fill("[name=user]", user)
    page.get_by_role("button", name="Sign in").click()


def log_in(page, cluster, user, path=""):
    """Begins at the second broker. The provider sends the browser back to the first."""
    page.goto(f"{origin(cluster, 1)}/console/{path}")
    page.get_by_role("link", name="Log in with single sign-on").click()
    page.wait_for_url("**/interaction/*")
    sign_in(page, user)


def expect_user(page, user):
    expect(page.locator("body.framed")).to_contain_text(user)


def cookies(page):
    return {cookie["name"]: cookie["value"] for cookie in page.context.cookies() if cookie["domain"] == "localhost"}


def with_cookies(cluster, values, broker=0):
    session = Session(cluster, broker)
    session.cookie = "; ".join(f"{name}={value}" for name, value in values.items())
    return session


def as_admin(cluster, *words):
    return cluster.run(*words, "--credentials", cluster.data / "users/admin")


def tls(cluster):
    return ssl.create_default_context(cafile=cluster.data / "users/admin/ca.crt")


def connect(cluster, token, vhost="/"):
    credentials, options = pika.PlainCredentials("", token), pika.SSLOptions(tls(cluster), "localhost")
    return pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", 5672 + cluster.offset, vhost, credentials, ssl_options=options))


def is_allowed(connection, action):
    channel = connection.channel()
    channel.confirm_delivery()
    try:
        action(channel)
    except ChannelClosedByBroker as closed:
        assert closed.reply_code == 403, closed
        return False
    return True


def status(cluster, url, token, method="GET", body=None):
    request = urllib.request.Request(url, body, {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}, method=method)
    try:
        with urllib.request.urlopen(request, timeout=DEADLINE_S, context=tls(cluster)) as answer:
            return answer.status
    except urllib.error.HTTPError as refusal:
        return refusal.code


def test_a_login_in_chromium_survives_a_new_key_and_ends_with_its_group(provider, cluster, page):
    provider.set(lifetime=8)
    log_in(page, cluster, "ann", "topic-new")
    expect_user(page, "ann")
    assert page.url == f"{origin(cluster)}/console/topic-new"
    assert "eyJhbGci" not in str(cookies(page))

    def users_page():
        answer = page.goto(f"{origin(cluster, 1)}/console/users")
        return "login" if "/login" in page.url else answer.status

    provider.set(key="key2")
    for _ in range(2):
        before = cookies(page)

        def is_renewed(before=before):
            assert users_page() == 200
            return cookies(page) != before

        until("a renewal", is_renewed)
    provider.set(groups={"ann": ["viewers"]})
    until("the loss of the role", lambda: users_page() == 403)
    provider.set(groups={})
    until("the end of the session", lambda: users_page() == "login")


def test_groups_decide_what_the_console_shows_and_a_logout_holds_on_every_broker(provider, cluster, page):
    for topic in ("shop.orders", "payroll"):
        as_admin(cluster, "topic", "create", topic)
    as_admin(cluster, "acl", "add", "--principal", "Group:shop", "--operation", "read", "--topic", "shop.orders")
    log_in(page, cluster, "bob", "topics")
    expect(page.locator("main")).to_contain_text("shop.orders")
    assert "payroll" not in page.locator("main").inner_text()
    copy = with_cookies(cluster, cookies(page), broker=1)
    assert copy.request("topics").status == 200
    page.get_by_role("button", name="Log out").click()
    page.wait_for_url("**/login")
    assert cookies(page) == {}
    assert copy.request("topics").status == 303


def test_requests_at_once_share_a_renewal_and_an_outage_keeps_the_session(provider, cluster, page):
    provider.set(lifetime=8)
    log_in(page, cluster, "ann", "topic-new")
    expect_user(page, "ann")
    session = with_cookies(cluster, cookies(page))
    provider.set(lifetime=600)

    def renewals():
        with ThreadPoolExecutor(4) as pool:
            answers = list(pool.map(session.request, ["topic-new"] * 4))
        assert [answer.status for answer in answers] == [200] * 4
        return all(answer.headers["Set-Cookie"] for answer in answers)

    provider.set(isDown=True)
    until("the end of the token and of the tolerance for clocks", lambda: session.request("topic-new").status == 503)
    provider.set(isDown=False)
    until("a renewal", renewals)


def test_a_session_outlasts_a_new_key_that_cannot_be_fetched(provider, cluster, page):
    provider.set(lifetime=4)
    log_in(page, cluster, "ann", "topic-new")
    expect_user(page, "ann")

    def status_at(broker):
        answer = page.goto(f"{origin(cluster, broker)}/console/topic-new")
        assert "/login" not in page.url
        return answer.status

    provider.set(key="key4", areKeysDown=True, lifetime=600)
    until("a token with the new key", lambda: status_at(0) == 503)
    expect(page.locator("main")).to_contain_text("no key that verifies")
    provider.set(areKeysDown=False)
    # The first refresh token is spent, and the other broker knows no renewal. So the 503 must have brought the new tokens.
    until("the new key", lambda: status_at(1) == 200)


def test_a_session_without_a_refresh_token_ends_with_its_key(provider, cluster, page):
    provider.set(renews=False)
    log_in(page, cluster, "ann")
    expect_user(page, "ann")
    provider.set(key="key5")
    # A token with the new key makes the broker fetch the keys.
    until("the new key", lambda: status(cluster, f"{origin(cluster, 0)}/api/whoami", provider.token("rabbitmq.tag:management")) == 200)

    def is_asked_to_log_in():
        page.goto(f"{origin(cluster, 0)}/console/")
        return "/login" in page.url

    until("the end of the session", is_asked_to_log_in)


def test_a_logout_needs_no_provider(provider, cluster, page):
    provider.set(lifetime=4)
    log_in(page, cluster, "ann", "topic-new")
    expect_user(page, "ann")
    provider.set(isDown=True)
    copy = with_cookies(cluster, cookies(page), broker=1)
    until("the end of the token", lambda: copy.request("topic-new").status == 503)
    page.get_by_role("button", name="Log out").click()
    page.wait_for_url("**/login")
    assert cookies(page) == {}
    assert copy.request("topic-new").status == 303
    provider.set(isDown=False)
    # A broker remembers a failed discovery for a moment, which would fail the next test's login.
    until("the provider", lambda: all(Session(cluster, broker).request("oidc").status == 303 for broker in (0, 1)))


@pytest.mark.parametrize(("user", "cause"), [("eve", "needs one of the tags"), ("", "access_denied: <b>declined</b>")])
def test_a_refused_login_shows_its_cause(provider, cluster, page, user, cause):
    log_in(page, cluster, user)
    expect(page.locator("main")).to_contain_text(cause)
    page.goto(f"{origin(cluster)}/console/topics")
    assert "/login" in page.url


def test_a_code_works_only_in_the_browser_that_began_its_login(provider, cluster, page):
    def begin():
        session = Session(cluster)
        answer = session.request("oidc")
        session.cookie = answer.headers["Set-Cookie"].split(";")[0]
        return session, answer.headers["Location"]

    (own, address), (other, others_address) = begin(), begin()
    page.goto(address)
    sign_in(page, "ann")
    expect(page.locator("main")).to_contain_text("not begun in this browser")
    query = urlsplit(page.url).query
    assert "not begun in this browser" in other.request(f"oidc-callback?{query}").text
    swapped = urlencode({"code": parse_qs(query)["code"][0], "state": parse_qs(urlsplit(others_address).query)["state"][0]})
    assert "invalid_grant" in other.request(f"oidc-callback?{swapped}").text
    assert own.request(f"oidc-callback?{query}").status == 200
    assert own.request(f"oidc-callback?{query}").status == 403


def test_the_console_keeps_tokens_up_to_its_limit(provider, cluster, page):
    def token_of(size):
        provider.set(padding="")
        padding = (size - len(provider.token(groups=["ops"]))) * 3 // 4
        for length in range(padding - 2, padding + 3):
            provider.set(padding="x" * length)
            if len(token := provider.token(groups=["ops"])) == size:
                return token
        raise AssertionError(f"no token has {size} bytes")

    page.goto(f"{origin(cluster)}/console/users")
    page.fill("#field-user", "app")
    for size, shown in ((TOKENS_BYTES_MAX + 1, "more than 11000 bytes"), (TOKENS_BYTES_MAX, "admin")):
        page.fill("#field-password", token_of(size))
        page.get_by_role("button", name="Log in", exact=True).click()
        expect(page.locator("main")).to_contain_text(shown)
    expect_user(page, "app")


def terminal(cluster, folder):
    unset = dict.fromkeys(("MILLRACE_ADMIN", "MILLRACE_MANAGEMENT", "MILLRACE_REGISTRY"))
    env = unset | {"XDG_CONFIG_HOME": str(folder), "XDG_STATE_HOME": str(folder), "BROWSER": "true", "MILLRACE_PROFILE": "prod"}
    cluster.run("profile", "set", "prod", "--admin", cluster.admin, "--ca-file", cluster.data / "users/admin/ca.crt", env=env)
    return env


def test_a_login_in_the_terminal_survives_a_new_key_and_ends_with_its_group(provider, cluster, page, tmp_path):
    env = terminal(cluster, tmp_path)
    assert "--issuer and --client-id" in cluster.fails("login", env=env)
    assert "needs TLS" in cluster.fails("login", "--issuer", "http://id.invalid", "--client-id", "terminal", env=env)
    provider.set(lifetime=8)
    login = cluster.spawn("login", "--issuer", provider.issuer, "--client-id", "terminal", env=env)
    address = re.findall(r"http\S+", login.stderr.readline())[0]
    assert page.goto(parse_qs(urlsplit(address).query)["redirect_uri"][0] + "?code=c&state=s").status == 404
    page.goto(address)
    sign_in(page, "ann")
    assert login.wait(DEADLINE_S) == 0, login.stderr.read()
    expect(page.locator("body")).to_contain_text("You are logged in")
    file = tmp_path / "millrace/logins/prod.json"
    assert file.stat().st_mode & 0o777 == 0o600

    provider.set(key="key3")
    first = file.read_text()

    def is_renewed():
        with ThreadPoolExecutor(3) as pool:
            list(pool.map(lambda _: cluster.run("user", "list", env=env), range(3)))
        return file.read_text() != first

    until("a renewal", is_renewed)
    provider.set(groups={"ann": ["viewers"]})
    until("the loss of the role", lambda: "tag administrator" in cluster.run("user", "list", env=env, check=False).stderr)
    cluster.run("topic", "list", env=env)
    assert status(cluster, f"{origin(cluster)}/api/overview", cluster.run("login", "--print-token", env=env).stdout.strip()) == 200

    copy = tmp_path / "copy.json"
    copy.write_text(file.read_text())
    cluster.run("logout", env=env)
    assert "run millrace login" in cluster.fails("topic", "list", env=env)
    until("the revocation", lambda: "the login has ended" in cluster.run("login", "--print-token", "--token-file", copy, check=False).stderr)


def test_a_terminal_without_a_browser_logs_in_by_a_code(provider, cluster, page, tmp_path):
    file = tmp_path / "login.json"
    file.write_text("another program's")
    words = ("login", "--device", "--issuer", provider.issuer, "--client-id", "terminal", "--token-file", file)
    assert "has not written" in cluster.fails(*words)
    file.unlink()
    login = cluster.spawn(*words)
    address, code = re.findall(r"open (\S+) and enter the code (\S+)", login.stderr.readline())[0]
    page.goto(address)
    page.fill("[name=user_code]", code)
    for _ in range(2):
        with page.expect_navigation():
            page.get_by_role("button", name="Continue").click()
    sign_in(page, "ann")
    assert login.wait(DEADLINE_S) == 0, login.stderr.read()
    cluster.run("user", "list", "--token-file", file, "--ca-file", cluster.data / "users/admin/ca.crt")


def test_scopes_admit_and_refuse_an_amqp_client(provider, cluster):
    for scopes in ((), ("rabbitmq.read:other/*",), ("other.read:*/*",), ("rabbitmq.tag:administrator",)):
        with pytest.raises(AMQPConnectionError, match="530"):
            connect(cluster, provider.token(*scopes))
    scopes = ("configure:%2F/{sub}.*", "read:*/{sub}.*", "write:*/amq.topic/{sub}.*", "write:*/amq.direct")
    with connect(cluster, provider.token(*(f"rabbitmq.{scope}" for scope in scopes))) as connection:
        assert is_allowed(connection, lambda channel: channel.queue_declare("app.jobs", durable=True))
        assert not is_allowed(connection, lambda channel: channel.queue_declare("payroll", durable=True))
        assert is_allowed(connection, lambda channel: channel.basic_get("app.jobs"))
        assert is_allowed(connection, lambda channel: channel.basic_publish("amq.topic", "app.done", b""))
        assert not is_allowed(connection, lambda channel: channel.basic_publish("amq.topic", "bank.done", b""))
        assert is_allowed(connection, lambda channel: channel.basic_publish("amq.direct", "any", b""))
        assert not is_allowed(connection, lambda channel: channel.basic_publish("", "app.jobs", b""))


def test_a_new_token_replaces_the_scopes_of_a_connection_and_its_end_closes_it(provider, cluster):
    connection = connect(cluster, provider.token("rabbitmq.configure:*/*", "rabbitmq.read:*/*"))
    consuming = connection.channel()
    consuming.queue_declare("renewed", durable=True)
    consuming.basic_consume("renewed", lambda *_: None)
    assert not is_allowed(connection, lambda channel: channel.basic_publish("", "renewed", b""))
    connection.update_secret(provider.token("rabbitmq.write:*/*"), "renewal")
    assert is_allowed(connection, lambda channel: channel.basic_publish("", "renewed", b""))
    assert not is_allowed(connection, lambda channel: channel.queue_declare("renewed", durable=True))
    assert consuming.is_closed
    provider.set(lifetime=2)
    with pytest.raises(ConnectionClosedByBroker, match="credential expired"):
        connection.update_secret(provider.token("rabbitmq.write:*/*"), "renewal")
        while True:
            # pika raises the closes of the refused channels once more.
            with suppress(ChannelClosedByBroker):
                connection.sleep(DEADLINE_S)
                break


def test_scopes_and_groups_are_roles_of_the_http_apis(provider, cluster):
    queues = f"{origin(cluster)}/api/queues/%2F"
    assert status(cluster, queues, provider.token("rabbitmq.configure:*/*")) == 401
    token = provider.token("rabbitmq.tag:management", "rabbitmq.configure:%2F/web.*")
    assert [status(cluster, f"{queues}/{name}", token, "PUT", b'{"durable": true}') for name in ("web.jobs", "payroll")] == [201, 401]
    for groups, expected in ((["guests"], [403, 403]), (["viewers"], [200, 403]), (["viewers", "ops"], [200, 200])):
        token = provider.token(groups=groups)
        assert [status(cluster, f"{cluster.admin}/v1/{path}", token) for path in ("topics", "users")] == expected


def test_acls_allow_and_deny_a_group_for_kafka_and_amqp(provider, cluster):
    as_admin(cluster, "topic", "create", "events", "--partitions", "1")
    as_admin(cluster, "acl", "add", "--principal", "Group:writers", "--operation", "read", "--operation", "write", "--topic", "events")
    as_admin(cluster, "acl", "add", "--principal", "Group:interns", "--operation", "all", "--topic", "events", "--deny")

    def produces(token):
        errors = []
        producer = Producer(
            {
                "bootstrap.servers": cluster.kafka,
                "security.protocol": "SASL_SSL",
                "ssl.ca.location": str(cluster.data / "users/admin/ca.crt"),
                "sasl.mechanism": "OAUTHBEARER",
                "oauth_cb": lambda _: (token, 2.0**32),
            }
        )
        producer.produce("events", b"x", on_delivery=lambda error, _: errors.append(error and error.code()))
        producer.flush(DEADLINE_S)
        assert errors in ([None], [KafkaError.TOPIC_AUTHORIZATION_FAILED])
        return errors == [None]

    def reads(channel):
        channel.queue_declare("fed", durable=True, arguments={"x-queue-type": "quorum", "x-source-topic": "events"})
        channel.basic_get("fed")

    scopes = ("rabbitmq.configure:*/*", "rabbitmq.read:*/*")
    with connect(cluster, provider.token(*scopes)) as connection:
        for groups, expected in (([], False), (["writers"], True), (["writers", "interns"], False)):
            token = provider.token(*scopes, groups=groups)
            connection.update_secret(token, "other groups")
            assert (produces(token), is_allowed(connection, reads)) == (expected, expected), groups
