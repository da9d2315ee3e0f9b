"""Without an authorizer, the topic of a stream goes by the permissions for that stream."""

import base64
import json
import os
import urllib.request
import uuid

import pika
import pytest

STREAM = {"x-queue-type": "stream"}


def put(path, body):
    headers = {"Content-Type": "application/json", "Authorization": "Basic " + base64.b64encode(b"guest:guest").decode()}
    request = urllib.request.Request(f"{os.environ['MANAGEMENT']}/api/{path}", json.dumps(body).encode(), headers, method="PUT")
    urllib.request.urlopen(request, timeout=30).close()


def grant(user, vhost, pattern):
    put(f"permissions/{vhost.replace('/', '%2F')}/{user}", dict.fromkeys(("configure", "write", "read"), pattern))


def new_user(vhost, pattern):
    user = f"user-{uuid.uuid4().hex[:8]}"
    put(f"users/{user}", {"password": "secret", "tags": ""})
    grant(user, vhost, pattern)
    return user


def code(user, vhost, act):
    """200, or the code with which the broker closes the channel."""
    parameters = pika.URLParameters(os.environ["AMQP"])
    parameters.virtual_host, parameters.credentials = vhost, pika.PlainCredentials(user, "secret")
    with pika.BlockingConnection(parameters) as connection:
        try:
            act(connection.channel())
        except pika.exceptions.ChannelClosedByBroker as closed:
            return closed.reply_code
    return 200


def declare(queue, arguments):
    return lambda channel: channel.queue_declare(queue, durable=True, arguments=arguments)


def fed_by(topic):
    return {"x-queue-type": "quorum", "x-source-topic": topic}


@pytest.fixture
def hr():
    vhost = f"hr{uuid.uuid4().hex[:8]}"
    put(f"vhosts/{vhost}", {})
    return vhost


def test_a_queue_reaches_a_stream_only_with_the_permission_for_that_stream(hr):
    owner, outsider, prefixed = new_user(hr, ".*"), new_user("/", ".*"), new_user(hr, rf"^{hr}\.")
    topic = f"{hr}.pay"
    assert code(owner, hr, declare("pay", STREAM)) == 200
    attempts = [(outsider, "/", declare(f"{hr}-fed", fed_by(topic))), (outsider, "/", declare(f"{hr}-shown", STREAM | {"x-topic": topic})),
                (prefixed, hr, declare(f"{hr}.fed", fed_by(topic)))]
    assert [code(*attempt) for attempt in attempts] == [403, 403, 403]
    assert code(owner, hr, declare("fed", fed_by(topic))) == 200

    grant(outsider, hr, "^pay$")
    assert [code(*attempt) for attempt in attempts] == [200, 200, 403]

    def publish(channel):
        channel.confirm_delivery()
        channel.basic_publish("", f"{hr}-shown", b"raise")

    assert code(outsider, "/", publish) == 200
    grant(outsider, hr, "^$")
    assert code(outsider, "/", publish) == 403


def test_a_queue_that_is_older_than_the_stream_gives_nothing_of_it(hr):
    outsider = new_user("/", ".*")
    early = declare(f"{hr}-early", fed_by(f"{hr}.pay"))
    assert code(outsider, "/", early) == 403
    grant(outsider, hr, "^pay$")
    assert code(outsider, "/", early) == 200
    grant(outsider, hr, "^$")
    assert code(new_user(hr, ".*"), hr, declare("pay", STREAM)) == 200
    assert code(outsider, "/", lambda channel: channel.basic_get(f"{hr}-early")) == 403


def test_a_queue_that_is_older_than_the_virtual_host_passes_on_nothing_of_its_stream():
    hr, outsider = f"hr{uuid.uuid4().hex[:8]}", new_user("/", ".*")

    def passing_on(queue):
        assert code(outsider, "/", declare(f"{queue}-out", {})) == 200
        dying = {"x-message-ttl": 1, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": f"{queue}-out"}
        assert code(outsider, "/", declare(queue, fed_by(f"{hr}.pay") | dying | {"x-source-offset": "first"})) == 200

    passing_on(f"{hr}-early")
    put(f"vhosts/{hr}", {})
    grant(outsider, hr, "^pay$")
    assert code(outsider, hr, declare("pay", STREAM)) == 200
    passing_on(f"{hr}-late")
    for _round in range(3):
        assert code(outsider, "/", declare(f"{hr}-shown", STREAM | {"x-topic": f"{hr}.pay"})) == 200
        assert code(outsider, "/", lambda channel: channel.basic_publish("", f"{hr}-shown", b"raise")) == 200
        assert code(outsider, "/", lambda channel: acknowledge_one(channel, f"{hr}-late-out")) == 200
    left = []
    assert code(outsider, "/", lambda channel: left.append(channel.basic_get(f"{hr}-early-out")[0])) == 200
    assert left == [None]


def test_a_prefix_does_not_cover_a_future_stream_of_the_same_virtual_host(hr):
    assert code(new_user(hr, rf"^{hr}\."), hr, declare(f"{hr}.spy", fed_by(f"{hr}.pay"))) == 403


def test_a_stream_of_another_virtual_host_cannot_take_or_await_the_name_of_a_stream():
    hr, outsider = f"hr{uuid.uuid4().hex[:8]}", new_user("/", ".*")
    assert code(outsider, "/", declare(f"{hr}.old", STREAM)) == 200
    put(f"vhosts/{hr}", {})
    assert code(outsider, "/", declare(f"{hr}.old", STREAM)) == 200
    assert code(outsider, "/", declare(f"{hr}-fed", fed_by(f"{hr}.old"))) == 403
    assert code(outsider, "/", declare(f"{hr}.new", STREAM)) == 403
    assert code(new_user(hr, ".*"), hr, declare("new", STREAM)) == 200


def acknowledge_one(channel, queue):
    method, _, _ = next(channel.consume(queue, inactivity_timeout=60))
    channel.basic_ack(method.delivery_tag)
