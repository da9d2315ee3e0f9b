"""Which subscription gets which message."""

import pytest
from lib.wire.mqtt import NO_LOCAL

TOPICS = ["T", "T/", "T/a", "T/A", "T/a/", "T/a/b", "T/a/b/c", "T//b", "T/x/b", "T/ü ß"]
MATCHES = {
    "T/a": ["T/a"],
    "T/+": ["T/", "T/a", "T/A", "T/ü ß"],
    "T/+/b": ["T/a/b", "T//b", "T/x/b"],
    "T/a/#": ["T/a", "T/a/", "T/a/b", "T/a/b/c"],
    "T/+/+/#": ["T/a/", "T/a/b", "T/a/b/c", "T//b", "T/x/b"],
    "T/#": TOPICS,
}
# Clean sessions with QoS 0, clean sessions with QoS 1 and lasting sessions take different ways through the broker.
WAYS = {"qos0": (0, 0), "clean": (1, 0), "lasting": (1, 300)}


@pytest.fixture(params=WAYS)
def way(request):
    return WAYS[request.param]


@pytest.fixture
def delivered(connect, topic, way):
    """The topics that reach a subscriber with these filters. T stands for the case's own first level."""
    qos, expiry = way

    def delivered(filters, topics):
        subscriber, publisher = connect(session_expiry=expiry), connect()
        for filter in [*filters, "endT"]:
            subscriber.subscribe(filter.replace("T", topic), qos)
        for one in topics:
            publisher.publish(one.replace("T", topic))
        publisher.publish(f"end{topic}", b"end")
        found = [message.topic.replace(topic, "T") for message in subscriber.until(b"end") if topic in message.topic]
        subscriber.disconnect(session_expiry=0)
        return found

    return delivered


@pytest.mark.parametrize("filter", MATCHES)
def test_wildcards(delivered, filter):
    assert delivered([filter], TOPICS) == MATCHES[filter]


def test_a_leading_slash_is_a_level(delivered):
    assert delivered(["+/T"], ["T", "/T", "a/T", "/a/T"]) == ["/T", "a/T"]


def test_a_dot_is_no_separator(delivered):
    assert delivered(["T/+", "T/a.b/c"], ["T/1.5", "T/1/5", "T.x", "T/a.b/c", "T/a/b/c", "T/a/b.c"]) == ["T/1.5", "T/a.b/c"]


def test_a_star_is_no_wildcard(delivered):
    assert delivered(["T/*"], ["T/a", "T/*"]) == ["T/*"]


def test_a_leading_wildcard_does_not_match_a_dollar_topic(delivered):
    assert delivered(["+/T", "#"], ["$app/T"]) == []


def test_a_dollar_topic_matches_its_own_filter(delivered):
    assert delivered(["$app/T/#", "T/+"], ["$app/T/a", "T/$b"]) == ["$app/T/a", "T/$b"]


def test_overlapping_filters_deliver_once(delivered):
    assert delivered(["T/#", "T/+", "T/a"], ["T/a"]) == ["T/a"]


def test_overlapping_filters_deliver_once_with_the_highest_qos_and_all_ids(connect, topic):
    subscriber = connect().subscribe(f"{topic}/#", 0, subscription_ids=[1]).subscribe(f"{topic}/a", 1, subscription_ids=[268_435_455])
    publisher = connect()
    publisher.publish(f"{topic}/a")
    publisher.publish(f"{topic}/a", b"end")
    publisher.publish(f"{topic}/b", b"last")
    messages = [subscriber.message() for _ in range(3)]
    seen = sorted((m.payload, m.qos, sorted(m.properties["subscription_ids"])) for m in messages)
    assert seen == [(b"end", 1, [1, 268_435_455]), (b"last", 0, [1]), (b"x", 1, [1, 268_435_455])]


@pytest.mark.parametrize(("published", "subscribed"), [(p, s) for p in range(3) for s in range(3)])
def test_a_delivery_has_the_lower_qos(connect, topic, published, subscribed):
    subscriber = connect().subscribe(topic, subscribed)
    connect().publish(topic, qos=published)
    assert subscriber.message().qos == min(published, subscribed)


def test_a_second_subscribe_replaces_the_qos_and_the_id(connect, topic):
    subscriber, publisher = connect().subscribe(topic, 0, subscription_ids=[7]), connect()
    for qos, ids in [(1, {"subscription_ids": [8]}), (0, {})]:
        subscriber.subscribe(topic, qos, **ids)
        publisher.publish(topic)
        publisher.publish(topic, b"end")
        assert [(m.qos, m.properties) for m in subscriber.until(b"end")] == [(qos, ids)]


def test_one_subscribe_takes_several_filters(connect, topic):
    assert connect().try_subscribe([(f"{topic}/a", 1), (f"{topic}/b", 0), (f"{topic}/c", 1)]) == [1, 0, 1]


def test_unsubscribe_ends_only_the_named_filter(connect, topic, way):
    qos, expiry = way
    subscriber, neighbour, publisher = connect(session_expiry=expiry), connect().subscribe(f"{topic}/a", qos), connect()
    subscriber.subscribe(f"{topic}/a", qos).subscribe(f"{topic}/b", qos)
    assert subscriber.unsubscribe(f"{topic}/a", f"{topic}/+") == [0, 0x11]
    publisher.publish(f"{topic}/a")
    publisher.publish(f"{topic}/b", b"end")
    assert subscriber.until(b"end") == []
    assert neighbour.message().topic == f"{topic}/a"


def test_filters_with_the_same_binding_key_end_separately(connect, topic, way):
    qos, expiry = way
    subscriber = connect(session_expiry=expiry).subscribe(f"{topic}/+", qos).subscribe(f"{topic}/*", qos)
    assert subscriber.unsubscribe(f"{topic}/*") == [0]
    connect().publish(f"{topic}/a")
    assert subscriber.message().topic == f"{topic}/a"


def test_no_local_hides_only_the_own_messages(connect, topic, way):
    qos, expiry = way
    client = connect(session_expiry=expiry).subscribe(f"{topic}/quiet", qos, NO_LOCAL).subscribe(f"{topic}/echo", qos)
    client.publish(f"{topic}/quiet", b"own")
    client.publish(f"{topic}/echo", b"echo")
    connect().publish(f"{topic}/quiet", b"end")
    assert [message.payload for message in client.until(b"end")] == [b"echo"]


def test_a_topic_of_255_bytes_passes(connect, topic):
    longest = f"{topic}/".ljust(255, "a")
    subscriber = connect().subscribe(longest)
    connect().publish(longest)
    assert subscriber.message().topic == longest


@pytest.mark.slow
def test_a_hub_subscribes_to_1500_topics(connect, topic, name, way):
    qos, expiry = way
    hub, topics = connect(name, session_expiry=expiry), [f"{topic}/{n}/state" for n in range(1500)]
    for at in range(0, len(topics), 500):
        assert hub.try_subscribe([(one, qos) for one in topics[at : at + 500]]) == [qos] * 500
    if expiry:
        hub.disconnect()
        hub = connect(name, clean=False, session_expiry=expiry)
    assert hub.unsubscribe(*topics[:750], topics[0]) == [0] * 750 + [0x11]
    publisher = connect()
    for one in topics[0], topics[749], topics[750], topics[-1]:
        publisher.publish(one)
    assert [hub.message().topic for _ in range(2)] == [topics[750], topics[-1]]
    hub.disconnect(session_expiry=0)
