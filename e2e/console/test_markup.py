"""Markup, control characters and shell syntax in names, keys, headers and bodies."""

import os
import subprocess
from urllib.parse import parse_qs, quote, urlsplit

import scene
from clients import Session
from confluent_kafka import Consumer, Producer
from lib.terminal import MILLRACE
from lib.wait import until

HOSTILE = "\"'></textarea></title><img id=injected src=x>&lt;$(exit)\u202e\x1b"
VISIBLE = HOSTILE.replace("\u202e", "\\u202e").replace("\x1b", "\\u001b")
# No text of a user appears on these pages.
WITHOUT_NAMES = {"topics", "topic-new", "queue-new", "exchange-new", "definitions", "topic-edit", "backups", "links", "retained", "mqtt-sessions"}


def test_text_stays_text_on_every_page_and_in_its_command(cluster, tab):
    channel = scene.fill(cluster, HOSTILE)
    cluster.run("topic", "put", "notes")
    producer = Producer({"bootstrap.servers": cluster.kafka, "client.id": HOSTILE})
    producer.produce("notes", HOSTILE, key=HOSTILE, headers={HOSTILE: HOSTILE})
    producer.flush()
    consumer = Consumer({"bootstrap.servers": cluster.kafka, "group.id": HOSTILE, "client.id": HOSTILE, "group.protocol": "consumer", "auto.offset.reset": "earliest"})
    consumer.subscribe(["notes"])
    consumer.commit(until("the record", lambda: consumer.poll(1)), asynchronous=False)
    session = Session(cluster).log_in()
    until("the group", lambda: "caught up" in session.request("groups").text)
    showing, commands = set(), set()

    def visit(name):
        assert tab.page.locator("#injected").count() == 0, name
        text = tab.page.locator("html").text_content()
        # A form gives the user's own input back exactly.
        text = text.replace(f"h={HOSTILE}", "") if name == "route" else text
        assert "\u202e" not in text and "\x1b" not in text, name
        if "<img id=injected" in text:
            showing.add(urlsplit(tab.page.url).path.rsplit("/", 1)[1])
        commands.update(tab.page.locator("#command code").all_text_contents())

    name = quote(HOSTILE, safe="")
    starts = ["", f"search?q={name}", "topic?name=notes", f"queue?name=mail{name}", f"exchange?name=shop{name}", f"user?name=shop{name}"]
    starts += [f"route?name=shop{name}&key={name}&headers=h%3D{name}", f"policy?name=bounded{name}", f"group-reset?name={name}&to=time&at=1h"]
    starts += [f"messages?kind=topic&name=notes&key={name}", f"publish?kind=queue&name=mail{name}&offset=0", f"manifest?kind=queue&name=mail{name}"]
    scene.crawl(tab, starts, visit, lambda url: parse_qs(urlsplit(url).query).get("kind", [""])[0] if "/message" in url else "")
    assert scene.PAGES - showing == WITHOUT_NAMES
    tab.go("queue", name=f"gone{HOSTILE}")
    assert VISIBLE in tab.text()

    # Each command must parse. Without a broker at the address it then fails with 1, and changes nothing.
    # amqpctl also exits with 1 for a syntax error, so this does not check its commands.
    nowhere = f"http://127.0.0.1:{9644 + cluster.offset + 4}"
    env = os.environ | {"LC_ALL": "C.UTF-8", "MILLRACE_ADMIN": nowhere, "MILLRACE_MANAGEMENT": nowhere, "MILLRACE_REGISTRY": nowhere}

    def run(command, env):
        return subprocess.run(["bash", "-c", command.replace("millrace", MILLRACE, 1)], env=env, stdin=subprocess.DEVNULL, capture_output=True, text=True)

    assert [ended.stderr for command in commands if (ended := run(command, env)).returncode not in (0, 1)] == []
    tab.go("queue", name=f"mail{HOSTILE}")
    assert VISIBLE in run(tab.text("#command code"), env | cluster.env).stdout
    consumer.close()
    channel.connection.close()


def test_a_queue_may_be_called_dot_dot(cluster, tab):
    channel = cluster.channel()
    channel.queue_declare("..", durable=True)
    channel.basic_publish("", "..", "found")
    tab.go("queues")
    tab.click("..")
    tab.click("Messages")
    tab.submit("Search", text="found")
    assert tab.rows() == ["0 .. found 5 B"]
