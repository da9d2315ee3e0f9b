"""Sessions of which an import of RabbitMQ's definitions has brought only the queues."""

import pytest
from lib.wait import eventually

pytestmark = pytest.mark.only("millrace")


@pytest.fixture
def queues(target, name):
    return lambda: [queue["name"].rpartition(name)[2] for queue in target.api("GET", f"queues/{target.vhost}") if name in queue["name"]]


@pytest.mark.parametrize("levels", [(0,), (1,), (0, 1)], ids=str)
def test_the_subscriptions_of_each_queue_resume(target, resume, connect, queues, topic, name, levels):
    for qos in levels:
        target.declare(f"mqtt-subscription-{name}qos{qos}", f"{topic}.{qos}.*", {})
    publisher = connect()
    # The second connection finds the session recorded.
    for _ in range(2):
        client = resume()
        assert client.connack.session_present
        for qos in levels:
            publisher.publish(f"{topic}/{qos}/a")
            message = client.message()
            assert (message.topic, message.qos) == (f"{topic}/{qos}/a", qos)
        client.disconnect()
    eventually(lambda: queues() == ["qos1"])


def test_a_clean_start_deletes_both_queues(target, connect, queues, topic, name):
    for qos in (0, 1):
        target.declare(f"mqtt-subscription-{name}qos{qos}", topic, {})
    assert not connect(name).connack.session_present
    eventually(lambda: queues() == [])
