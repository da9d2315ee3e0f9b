"""The figures below $SYS, on a broker that has no other clients."""

import pytest
from lib import targets
from lib.wait import START_DEADLINE_S, eventually

pytestmark = [pytest.mark.only("millrace"), pytest.mark.slow]


@pytest.fixture(scope="module")
def target(tmp_path_factory):
    with targets.millrace(tmp_path_factory.mktemp("statistics"), 1) as target:
        yield target


def figures(client):
    client.subscribe("$SYS/#", 0).subscribe("end", 0).publish("end", b"end")
    return {message.topic.removeprefix("$SYS/broker/"): message.payload.decode() for message in client.until(b"end") if message.retain}


def test_a_new_subscription_gets_the_present_figures(connect, topic):
    watcher = connect()
    before, client = figures(watcher), connect().subscribe(topic)
    assert before["version"].startswith("millrace version ") and before["uptime"].endswith(" seconds")
    for _ in range(50):
        client.publish(topic, bytes(1000), retain=True)
        client.message()
    client.ping()
    after = figures(watcher)
    assert [after[name] for name in ("clients/connected", "subscriptions/count", "retained messages/count", "publish/messages/dropped")] == ["2", "3", "1", "0"]
    for direction in "received", "sent":
        for name, least in {"publish/messages": 50, "messages": 100, "bytes": 50_000}.items():
            assert least <= int(after[f"{name}/{direction}"]) - int(before[f"{name}/{direction}"]) < 2 * least
    client.disconnect()
    eventually(lambda: figures(watcher)["subscriptions/count"] == "2")


def test_each_kind_of_session_gets_later_figures_and_a_wildcard_gets_none(connect, resume):
    uptime, everything = "$SYS/broker/uptime", connect().subscribe("#", 0, 0x20)
    resume().subscribe(uptime).disconnect()
    for client in [connect().subscribe(uptime, 0), connect().subscribe(uptime, 1), resume()]:
        client.socket.settimeout(START_DEADLINE_S)
        while (message := client.message()).retain:
            pass
        assert (message.topic, message.qos) == (uptime, 0)
    everything.publish("end", b"end")
    assert everything.until(b"end") == []
