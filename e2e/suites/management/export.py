"""export.py FILE: imports what RabbitMQ 4 has exported (export-record), and looks whether all has arrived and holds."""

import base64
import json
import os
import pathlib
import sys
import urllib.request

import pika

GIVEN = json.loads(pathlib.Path(sys.argv[1]).read_text())


def api(method, path, body=None):
    headers = {"Authorization": "Basic " + base64.b64encode(b"guest:guest").decode(), "Content-Type": "application/json"}
    data = None if body is None else json.dumps(body).encode()
    request = urllib.request.Request(f"{os.environ['MANAGEMENT']}/api/{path}", data, headers, method=method)
    with urllib.request.urlopen(request, timeout=60) as response:
        return json.loads(response.read() or "null")


def same(found, expected):
    assert found == expected, f"\nexpected: {expected}\nfound:    {found}"


def connect(user, password):
    parameters = pika.URLParameters(os.environ["AMQP"])
    parameters.virtual_host, parameters.credentials = "depot", pika.PlainCredentials(user, password)
    return pika.BlockingConnection(parameters)


def everything_is_listed():
    for kind in ["users", "permissions", "topic_permissions", "policies", "exchanges", "queues", "bindings"]:
        listed = api("GET", kind.replace("_", "-"))
        for given in GIVEN[kind]:
            assert any(given.items() <= found.items() for found in listed), f"{given} is not among the {kind}: {listed}"
    depot = api("GET", "vhosts/depot")
    same([depot[key] for key in ["description", "tags", "default_queue_type"]], ["parcels", ["production"], "quorum"])
    same(api("GET", "vhost-limits/depot")[0]["value"], {"max-queues": 50})
    same(api("GET", "operator-policies/depot/bound")["definition"], {"max-length": 3})


def refused(exchange, key):
    # On a connection of its own, because pika raises a channel's close again when that connection next waits.
    with connect("packer", "secret") as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        try:
            channel.basic_publish(exchange, key, b"")
        except pika.exceptions.ChannelClosedByBroker as closed:
            return closed.reply_code


def everything_holds():
    same(refused("strays", "parcel.0"), 403)
    same(refused("parcels", "letter.0"), 403)
    with connect("packer", "secret") as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        for n in "12345":
            channel.basic_publish("parcels", f"parcel.{n}", n, pika.BasicProperties(headers={"express": True}))
        # The policy bounds the one, the operator's the other.
        for queue, kept in [("labels", "45"), ("packing", "345"), ("journal", "12345")]:
            channel = connection.channel()
            channel.basic_qos(prefetch_count=10)
            arguments = {"x-stream-offset": "first"} if queue == "journal" else None
            bodies = channel.consume(queue, arguments=arguments, inactivity_timeout=30)
            same([next(bodies)[2] for _ in kept], [n.encode() for n in kept])


# What is left out would be told.
same(api("POST", "definitions", GIVEN), None)
everything_is_listed()
everything_holds()
for made in ["vhosts/depot", "users/packer", "queues/%2F/plain"]:
    api("DELETE", made)
print("the export of RabbitMQ", GIVEN["rabbitmq_version"], "has arrived:", pathlib.Path(sys.argv[1]).name)
