"""Alarms, idle timeouts, TLS and tokens. Each case starts a broker of its own."""

import contextlib
import os
import shutil
import socket
import ssl
import time

import pytest
from lib import targets
from lib.cluster import LISTENERS, Standalone
from lib.servers.provider import Provider
from lib.wait import eventually
from lib.wire.amqp10 import CLOSE, END, FLOW, TRANSFER
from lib.wire.amqp10_links import ACCEPTED, MODIFIED, by_symbol, message

pytestmark = [pytest.mark.own, pytest.mark.slow]


@pytest.fixture(scope="module")
def provider(tmp_path_factory):
    return Provider(tmp_path_factory.mktemp("credentials"))


@pytest.fixture
def configured(provider):
    """Runs a broker with these keys for the length of a block, always on the same data."""

    @contextlib.contextmanager
    def configured(keys):
        broker.settings = keys
        cluster.start()
        yield targets.Millrace(cluster), broker.process
        broker.stop()

    with contextlib.closing(Standalone(1, provider.tls_settings, (*LISTENERS, "AMQPS"))) as cluster:
        (broker,) = cluster.brokers
        yield configured
        print(cluster.tails())


def opened(connection, *login, **options):
    assert connection.log_in(*login, **options) == 0
    connection.open(None)
    return connection


def test_an_alarm_stops_the_publishers_of_a_connection_and_not_its_consumers(configured, dial, tmp_path):
    with configured({}) as (target, _):
        session = opened(dial(target)).session()
        session.manage("PUT", "/queues/q", {})
        session.sender("/queues/q").fill([message(b"before")])
    with configured({"millrace.disk.free.limit.bytes": 2 * shutil.disk_usage(tmp_path).total}) as (target, _):
        connection = opened(dial(target))
        publishing, consuming = connection.session(), connection.session()
        sender = publishing.sender("/queues/q")
        connection.expect(FLOW, publishing.channel, where=lambda flow: flow.fields[1] == 0)
        # A transfer may have been under way.
        sender.send(message(b"late"))
        assert consuming.receiver("/queues/q").take(1)[0].body == b"before"
        assert consuming.manage("GET", "/queues/q")[0] == 200
        assert [shown["state"] for shown in target.api("GET", "connections")] == ["blocked"]


def test_a_silent_client_is_closed_and_a_stopping_broker_says_so(configured, dial):
    with configured({"millrace.amqp.heartbeat.s": 2}) as (target, broker):
        silent = opened(dial(target))
        assert (silent.opened[4], silent.ending().what) == (1000, (CLOSE, "amqp:resource-limit-exceeded"))
    with configured({}) as (target, broker):
        connection = opened(dial(target))
        broker.terminate()
        assert "shutdown" in connection.ending().description


def test_a_certificate_is_a_login(configured, dial, provider):
    credentials = provider.folder
    with configured({"listener.name.amqps.ssl.client.auth": "requested"}) as (target, _):
        user = "CN=Certified,O=Shop"
        target.api("PUT", f"users/{user}", {"password_hash": "", "tags": ""})
        target.permit("%2F", user)
        context = ssl.create_default_context(cafile=credentials / "ca.crt")
        context.load_cert_chain(credentials / "client.pem")
        session = opened(dial(targets.Target([{"AMQP": target.port("amqps")}]), tls=context), mechanism="EXTERNAL").session()
        session.manage("PUT", "/queues/q", {})
        body = os.urandom(1_000_000)
        assert session.sender("/queues/q").publish(message(body, user_id=user.encode()))[0] == ACCEPTED
        assert session.receiver("/queues/q").take(1)[0].body == body


def test_a_renewed_token_outlives_the_first(configured, dial, provider):
    def token(seconds, key="issuer"):
        return provider.token("app", seconds=seconds, key=key).encode()

    with configured(provider.login_settings | {"sasl.oauthbearer.clock.skew.seconds": 0}) as (target, _):
        target.api("PUT", "users/app", {"password_hash": "", "tags": ""})
        target.permit("%2F", "app")
        eventually(lambda: dial(target).log_in("app", token(3600).decode()) == 0)
        lasting, first = token(3600), token(8).decode()
        renewed, expiring = (opened(dial(target), "app", first) for _ in range(2))
        session = renewed.session()
        assert session.manage("PUT", "/auth/tokens", lasting) == (204, None)
        assert expiring.ending().description == "credential expired"
        assert session.manage("PUT", "/queues/q", {})[0] == 201
        session.manage("PUT", "/auth/tokens", token(3600, "forger"))
        assert renewed.ending().what == (CLOSE, "amqp:unauthorized-access")


def test_a_slow_reader_of_a_large_message_is_not_idle(configured, dial):
    with configured({"millrace.amqp.heartbeat.s": 3}) as (target, _):
        connection = opened(dial(target))
        connection.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65536)
        session = connection.session()
        session.manage("PUT", "/queues/q", {})
        session.sender("/queues/q").fill([message(bytes(15 << 20))])
        session.receiver("/queues/q").grant(1)
        slow_until = time.monotonic() + 4.5
        while (frame := connection.read()).code != TRANSFER or frame.fields[5]:
            assert frame.code != CLOSE
            connection.send_body(0, b"")
            time.sleep(0.1 * (time.monotonic() < slow_until))


def test_the_annotations_of_one_disposition_are_bounded(configured, dial):
    with configured({}) as (target, _):
        connection = opened(dial(target))
        session = connection.session()
        session.manage("PUT", "/queues/q", {})
        session.sender("/queues/q").fill([message(b"x")] * 100)
        deliveries = session.receiver("/queues/q").take(100)
        session.settle(deliveries[0], MODIFIED, False, False, by_symbol({f"x-{number}": True for number in range(3000)}), last=deliveries[-1])
        assert connection.ending().what == (END, "amqp:resource-limit-exceeded")
