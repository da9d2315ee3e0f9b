"""What depends on a broker's settings: TLS, logins without a name, origins, limits and alarms."""

import contextlib
import ssl

import pytest
import websocket
from lib import api
from lib.cluster import LISTENERS, Standalone
from lib.ports import HOST
from lib.servers.provider import Provider
from lib.wait import DEADLINE_S, eventually
from lib.wire.stomp import Raw, encode

pytestmark = [pytest.mark.own, pytest.mark.slow]
# Of the broker that runs.
PORTS = {}


def http(listener, path, method="GET", body=None):
    return api.request(method, f"http://{HOST}:{PORTS[listener]}{path}", body, api.GUEST)


@pytest.fixture(scope="module")
def provider(tmp_path_factory):
    return Provider(tmp_path_factory.mktemp("credentials"))


@pytest.fixture
def tls(provider):
    context = ssl.create_default_context(cafile=provider.folder / "ca.crt")
    context.load_cert_chain(provider.folder / "client.pem")
    return context


@pytest.fixture
def start(provider):
    def start(*settings):
        broker.settings = dict(setting.split("=", 1) for setting in settings)
        cluster.start()
        http("MANAGEMENT", "/api/users/certified", "PUT", {"password": "unused", "tags": ""})
        http("MANAGEMENT", "/api/permissions/%2F/certified", "PUT", {"configure": ".*", "write": ".*", "read": ".*"})
        return broker.process

    certificates = {f"listener.name.{name}.ssl.client.auth": "requested" for name in ("stomps", "stomp_wss")}
    certificates["ssl.principal.mapping.rules"] = "RULE:^CN=([^,]+),O=Shop$/$1/L,DEFAULT"
    with contextlib.closing(Standalone(1, provider.tls_settings | certificates, (*LISTENERS, "STOMP", "STOMPS", "STOMP_WS", "STOMP_WSS"))) as cluster:
        (broker,) = cluster.brokers
        PORTS.update(broker.ports)
        yield start
        print(cluster.tails())


def logged_in():
    client = Raw(PORTS["STOMP"])
    assert client.log_in().command == "CONNECTED"
    return client


def web_login(tls, origin):
    """The answer to a CONNECT without a name."""
    url = f"wss://{HOST}:{PORTS['STOMP_WSS']}/ws"
    with contextlib.closing(websocket.create_connection(url, DEADLINE_S, origin=origin, sslopt={"context": tls}, http_no_proxy=["*"])) as web:
        web.send(encode("CONNECT", accept_version="1.2"))
        return web.recv()


def test_a_certificate_logs_in_but_not_for_a_page_of_another_site(start, tls):
    start("millrace.stomp.certificate.login=true")
    client = Raw(PORTS["STOMPS"], tls)
    assert client.log_in(login=None, passcode=None).command == "CONNECTED"
    client.ask("SEND", destination="/topic/a", user_id="certified")
    assert "millrace_stomp_connections 1" in http("ADMIN", "/metrics").decode()
    assert web_login(tls, None).startswith("CONNECTED")
    assert "send the headers 'login' and 'passcode'" in web_login(tls, "https://localhost:3000")
    with pytest.raises(websocket.WebSocketBadStatusException, match="403"):
        web_login(tls, "https://elsewhere.example")


def test_only_a_listed_origin_opens_a_websocket(start, tls):
    start("millrace.stomp.certificate.login=true", "millrace.websocket.allowed.origins=https://shop.example", "millrace.stomp.websocket.frames=binary")
    assert web_login(tls, "https://shop.example").startswith(b"CONNECTED")
    with pytest.raises(websocket.WebSocketBadStatusException, match="403"):
        web_login(tls, "https://elsewhere.example")
    for path, status in ("/ws", 426), ("/", 404):
        with pytest.raises(api.Refused, match=str(status)):
            http("STOMP_WS", path)


def test_a_client_without_a_name_is_the_anonymous_user_of_the_default_vhost(start, tls):
    start("millrace.stomp.anonymous=true", "millrace.amqp.anonymous.login.user=guest", "millrace.stomp.vhost=other")
    assert Raw(PORTS["STOMP"]).log_in(login=None).body == b"Virtual host 'other' access denied"
    client = Raw(PORTS["STOMPS"], tls)
    assert client.log_in(login=None, host="/").command == "CONNECTED"
    # The certificate is no login unless the setting says so.
    client.ask("SEND", destination="/topic/a", user_id="guest")
    assert [connection["user"] for connection in http("MANAGEMENT", "/api/connections")] == ["guest"]


def test_a_connection_ends_with_its_token(start, provider):
    start(f"sasl.oauthbearer.jwks.endpoint.url=file://{provider.folder}/jwks.json", "sasl.oauthbearer.expected.audience=brokers",
          "sasl.oauthbearer.expected.issuer=suite", "sasl.oauthbearer.clock.skew.seconds=0")
    http("MANAGEMENT", "/api/users/app", "PUT", {"password": "unused", "tags": ""})
    http("MANAGEMENT", "/api/permissions/%2F/app", "PUT", {"configure": ".*", "write": ".*", "read": ".*"})
    token = provider.token("app", seconds=5)
    client = Raw(PORTS["STOMP"])
    assert client.log_in(login="", passcode=token).command == "CONNECTED"
    assert client.error() == ("connection_forced", "CONNECTION_FORCED - credential expired")


def test_a_page_that_reads_late_gets_everything_and_delays_nobody(start, tls):
    start()
    url, bodies = f"wss://{HOST}:{PORTS['STOMP_WSS']}/ws", [b"%d" % number * 20_000 for number in range(400)]
    options = {"sslopt": {"context": tls}, "http_no_proxy": ["*"], "skip_utf8_validation": True}
    with contextlib.closing(websocket.create_connection(url, DEADLINE_S, **options)) as late:
        late.send(encode("CONNECT", login="guest", passcode="guest") + encode("SUBSCRIBE", destination="/topic/a", receipt="r"))
        assert [late.recv_data()[1].split()[0] for _ in range(2)] == [b"CONNECTED", b"RECEIPT"]
        prompt = logged_in()
        prompt.ask("SUBSCRIBE", id=1, destination="/topic/a")
        for body in bodies:
            prompt.send("SEND", body, destination="/topic/a")
            assert prompt.message().body == body
        for body in bodies:
            assert late.recv_data()[1].endswith(b"\n\n" + body + b"\0\n")


def test_limits_close_with_their_reason(start):
    broker = start("millrace.amqp.handshake.timeout.ms=2000", "millrace.amqp.consumers.max=1", "millrace.amqp.transaction.max.bytes=10000")
    silent = [Raw(PORTS[name]) for name in ("STOMP", "STOMP_WS")]
    subscriber, committer = logged_in(), logged_in()
    subscriber.ask("SUBSCRIBE", id=1, destination="/topic/a")
    subscriber.send("SEND", destination="/topic/b", reply_to="/temp-queue/second")
    assert "subscriptions has reached the limit of 1 " in subscriber.error()[1]
    for number in range(17):
        committer.send("BEGIN", transaction=number)
    assert committer.error() == ("Transaction limit exceeded", "Too many concurrent transactions (limit 16)")
    for number in range(2):
        committer.send("SEND", b"a" * 6000, destination="/topic/a", transaction=number)
    assert "transactions of this connection hold more than 10000 bytes" in committer.error()[1]
    for client in [subscriber, committer, *silent]:
        client.assert_closed()
    last = logged_in()
    broker.terminate()
    assert last.error() == ("connection_forced", "CONNECTION_FORCED - broker forced connection closure with reason 'shutdown'")


def test_a_disk_alarm_blocks_only_publishers(start):
    # A new broker would refuse to start on a volume below the limit.
    first = start()
    first.terminate()
    first.wait()
    start(f"millrace.disk.free.limit.bytes={1 << 60}")
    eventually(lambda: http("MANAGEMENT", "/api/nodes")[0]["disk_free_alarm"])
    publisher, consumer = logged_in(), logged_in()
    publisher.send("SEND", destination="/topic/a", receipt="held")
    eventually(lambda: "blocked" in [connection["state"] for connection in http("MANAGEMENT", "/api/connections")])
    consumer.ask("BEGIN", transaction="t")
    consumer.ask("COMMIT", transaction="t")
    consumer.ask("SUBSCRIBE", id=1, destination="/topic/a")
    assert "millrace_amqp_messages_published_total 0" in http("ADMIN", "/metrics").decode()


def test_an_ended_subscription_makes_room_at_once(start):
    start("millrace.amqp.consumers.max=1")
    client = logged_in()
    client.ask("SUBSCRIBE", id=1, destination="/queue/a")
    client.socket.sendall(encode("UNSUBSCRIBE", id=1) + encode("SUBSCRIBE", id=2, destination="/queue/a", receipt="r"))
    assert client.reply().command == "RECEIPT"
    client.send("SUBSCRIBE", id=3, destination="/queue/a")
    assert client.error()[0] == "not_allowed"
