"""TLS, tokens and certificates. These cases start brokers of their own."""

import contextlib
import os
import ssl

import pytest
from lib import targets
from lib.cluster import LISTENERS, Standalone
from lib.servers.provider import Provider
from lib.targets import fresh
from lib.wait import eventually
from lib.wire import mqtt as raw
from lib.wire import packets
from lib.wire.packets import AUTH, DISCONNECT
from test_clients import Paho

pytestmark = [pytest.mark.only("millrace"), pytest.mark.slow]
METHOD = "OAUTH2-JWT"
RE_AUTHENTICATE, PROTOCOL_ERROR, BAD_LOGIN, NOT_AUTHORIZED, BAD_METHOD, MAXIMUM_CONNECT_TIME = 0x19, 0x82, 0x86, 0x87, 0x8C, 0xA0
EVERYTHING = ("configure:*/*", "write:*/*/*", "read:*/*/*")


@contextlib.contextmanager
def configured(provider, keys):
    """Local mode takes no keys of security, so this broker starts from a file."""
    certificates = {"listener.name.mqtts.ssl.client.auth": "requested", "ssl.principal.mapping.rules": "RULE:^CN=([^,]+),O=Shop$/$1/L"}
    with Standalone(1, provider.tls_settings | certificates | provider.settings | keys, (*LISTENERS, "MQTT", "MQTTS")) as cluster:
        target = targets.Millrace(cluster)
        for user in "app", "certified":
            target.api("PUT", f"users/{user}", {"password_hash": "", "tags": ""})
            target.permit("%2F", user)
        yield target


def test_paho_uses_tls_on_tcp_and_on_websockets(tmp_path, topic):
    with targets.millrace(tmp_path, 1, None, "--tls") as target:
        admin = target.cluster.data / "users/admin"
        options = {"login": ("admin", (admin / "password").read_text().strip()), "ca": str(admin / "ca.crt")}
        clients = [Paho(target, "5", transport, **options) for transport in ("tcp", "websockets")]
        for client in clients:
            client.subscribe(topic, 1)
        for sender in clients:
            payload = os.urandom(200_000)
            sender.publish(topic, payload, 1)
            assert [client.message().payload == payload for client in clients] == [True, True]
        for client in clients:
            client.close()


@pytest.fixture(scope="module")
def provider(tmp_path_factory):
    return Provider(tmp_path_factory.mktemp("credentials"))


@pytest.fixture(scope="class")
def secured(provider):
    with configured(provider, {"millrace.mqtt.certificate.login": "true"}) as target:
        yield target


def with_token(target, token, method=METHOD):
    client = raw.Client(target.port("mqtt"))
    client.connect(fresh("c"), None, None, authentication_method=method, authentication_data=token)
    return client


def renew(client, token, method=METHOD):
    """The kind and the reason code of the answer."""
    client.send(packets.frame(AUTH, 0, bytes([RE_AUTHENTICATE]) + packets.encode_properties(5, {"authentication_method": method, "authentication_data": token})))
    answer = client.expect(AUTH, DISCONNECT)
    return answer.kind, answer.reason


def with_certificate(target, provider, name, login=None, password=None, version=5):
    context = ssl.create_default_context(cafile=provider.folder / "ca.crt")
    if name:
        context.load_cert_chain(provider.folder / f"{name}.pem")
    client = raw.Client(target.port("mqtts"), version)
    client.socket = context.wrap_socket(client.socket, server_hostname="localhost")
    client.input = client.socket.makefile("rb")
    client.connect(fresh("c"), login, password)
    return client


def identity(target, client):
    """The user and the virtual host."""
    assert client.connack.reason == 0, client.connack
    (listed,) = eventually(lambda: [one for one in target.api("GET", "connections") if one["peer_port"] == client.socket.getsockname()[1]])
    return listed["user"], listed["vhost"]


class TestTokens:
    def test_a_connection_ends_with_its_token(self, secured, provider, topic):
        client, forger = raw.Client(secured.port("mqtt")), raw.Client(secured.port("mqtt"))
        assert client.connect(topic, "app", provider.token("app", seconds=4)) == 0
        client.subscribe(topic)
        assert client.ending() == MAXIMUM_CONNECT_TIME
        assert forger.connect(topic, "app", provider.token("app", key="forger")) == BAD_LOGIN

    def test_a_renewed_token_outlasts_the_first(self, secured, provider, topic):
        first = provider.token("app", seconds=4)
        client, unrenewed = with_token(secured, first), with_token(secured, first)
        assert client.connack.properties["authentication_method"] == METHOD
        client.subscribe(topic)
        assert renew(client, provider.token("app")) == (AUTH, 0)
        assert unrenewed.ending() == MAXIMUM_CONNECT_TIME
        client.publish(topic, b"later")
        assert client.payloads(1) == [b"later"]

    def test_a_connection_ends_with_its_renewed_token(self, secured, provider):
        client = with_token(secured, provider.token("app"))
        assert renew(client, provider.token("app", seconds=4)) == (AUTH, 0)
        assert client.ending() == MAXIMUM_CONNECT_TIME

    def test_a_renewal_adds_scopes(self, secured, provider, topic):
        client = with_token(secured, provider.token("device", "read:*/nothing"))
        assert renew(client, provider.token("device", *EVERYTHING)) == (AUTH, 0)
        client.subscribe(topic).publish(topic, b"allowed")
        assert client.payloads(1) == [b"allowed"]

    def test_a_renewal_without_the_scope_of_a_subscription_disconnects(self, secured, provider, topic):
        client = with_token(secured, provider.token("device", *EVERYTHING)).subscribe(topic)
        assert renew(client, provider.token("device", "read:*/*/other")) == (DISCONNECT, NOT_AUTHORIZED)

    def test_a_renewal_takes_away_a_topic_that_the_client_has_published_to(self, secured, provider, topic):
        client = with_token(secured, provider.token("device", *EVERYTHING))
        client.publish(topic)
        assert renew(client, provider.token("device", "write:*/*/other")) == (AUTH, 0)
        client.send(packets.publish(5, topic, b"x", 1, 99))
        answer = client.expect(packets.PUBACK, DISCONNECT)
        assert (answer.kind, answer.reason) == (DISCONNECT, NOT_AUTHORIZED)

    @pytest.mark.parametrize("user, options", [("app", {"key": "forger"}), ("app", {"seconds": -3600}), ("certified", {})])
    def test_a_forged_expired_or_foreign_token_renews_nothing(self, secured, provider, user, options):
        client = with_token(secured, provider.token("app"))
        assert renew(client, provider.token(user, **options)) == (DISCONNECT, NOT_AUTHORIZED)

    def test_auth_needs_the_method_of_the_connect(self, secured, provider, name):
        token, by_password = provider.token("app"), raw.Client(secured.port("mqtt"))
        assert by_password.connect(name, "app", token) == 0
        assert renew(by_password, token) == (DISCONNECT, PROTOCOL_ERROR)
        assert renew(with_token(secured, token), token, "SCRAM-SHA-256") == (DISCONNECT, PROTOCOL_ERROR)

    def test_a_connect_with_a_forged_token_or_another_method_is_refused(self, secured, provider):
        assert with_token(secured, provider.token("app", key="forger")).connack.reason == BAD_LOGIN
        assert with_token(secured, provider.token("app"), "SCRAM-SHA-256").connack.reason == BAD_METHOD


class TestCertificates:
    @pytest.mark.parametrize("version", [4, 5])
    def test_a_certificate_logs_in_as_its_mapped_name(self, secured, provider, topic, version):
        client = with_certificate(secured, provider, "client", version=version)
        assert identity(secured, client) == ("certified", "/")
        client.subscribe(topic).publish(topic, b"certified")
        assert client.payloads(1) == [b"certified"]

    def test_a_name_and_a_password_come_before_the_certificate(self, secured, provider):
        assert identity(secured, with_certificate(secured, provider, "client", "guest", "guest")) == ("guest", "/")
        for password in "wrong", None:
            assert with_certificate(secured, provider, "client", "guest", password).connack.reason == BAD_LOGIN

    @pytest.mark.parametrize("certificate", [None, "server"])
    def test_no_certificate_or_that_of_no_user_is_refused(self, secured, provider, certificate):
        assert with_certificate(secured, provider, certificate).connack.reason == BAD_LOGIN

    @pytest.mark.parametrize("certificate", ["stranger", "expired"])
    def test_a_foreign_or_expired_certificate_ends_the_handshake(self, secured, provider, certificate):
        with pytest.raises((ssl.SSLError, ConnectionError, AssertionError), match="alert|closed|reset|pipe|EOF"):
            with_certificate(secured, provider, certificate)


class TestDefaultVhosts:
    @pytest.fixture
    def vhost(self, secured):
        with secured.new_vhost() as vhost:
            secured.permit(vhost, "certified")
            yield vhost

    def map(self, target, users, ports=None):
        for name, value in {"mqtt_default_vhosts": users, "mqtt_port_to_vhost_mapping": ports or {}}.items():
            target.api("PUT", f"global-parameters/{name}", {"name": name, "value": value})

    def test_the_parameter_applies_only_to_a_login_by_certificate(self, secured, provider, vhost):
        self.map(secured, {"certified": vhost, "guest": vhost})
        assert identity(secured, with_certificate(secured, provider, "client")) == ("certified", vhost)
        assert identity(secured, with_certificate(secured, provider, "client", "guest", "guest")) == ("guest", "/")

    def test_it_comes_before_the_mapping_of_ports(self, secured, provider, vhost):
        ports = {str(secured.port("mqtts")): vhost}
        self.map(secured, {"certified": "/"}, ports)
        assert identity(secured, with_certificate(secured, provider, "client")) == ("certified", "/")
        self.map(secured, {"another": "/"}, ports)
        assert identity(secured, with_certificate(secured, provider, "client")) == ("certified", vhost)

    def test_it_gives_no_access(self, secured, provider, vhost):
        secured.api("DELETE", f"permissions/{vhost}/certified")
        for mapped, reason in (vhost, NOT_AUTHORIZED), ("missing", BAD_LOGIN):
            self.map(secured, {"certified": mapped})
            assert with_certificate(secured, provider, "client").connack.reason == reason


def test_a_certificate_is_no_login_by_default(tmp_path, provider):
    with configured(provider, {}) as target:
        assert with_certificate(target, provider, "client").connack.reason == BAD_LOGIN
