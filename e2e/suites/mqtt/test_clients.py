"""Unmodified clients: paho-mqtt, and Mosquitto's programs."""

import queue
import subprocess

import paho.mqtt.client as paho
import pytest
from lib.ports import HOST
from lib.targets import fresh, mosquitto_programs
from lib.wait import DEADLINE_S
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties

VERSIONS = {"3.1": paho.MQTTv31, "3.1.1": paho.MQTTv311, "5": paho.MQTTv5}


class Paho:
    def __init__(self, target, version, transport, client_id=None, lasting=False, will=None, login=None, ca=None):
        is_5 = version == "5"
        self.events, self.messages = queue.Queue(), queue.Queue()
        self.client = paho.Client(
            paho.CallbackAPIVersion.VERSION2, client_id or fresh("c"), None if is_5 else not lasting, None, VERSIONS[version], transport, False
        )
        self.client.ws_set_options("/ws")
        self.client.username_pw_set(*login or (target.mqtt_user, "guest"))
        if ca:
            self.client.tls_set(ca)
        self.client.on_connect = lambda _client, _data, flags, reason, _properties: self.events.put((flags.session_present, reason))
        self.client.on_subscribe = lambda _client, _data, _id, reasons, _properties: self.events.put([reason.value for reason in reasons])
        self.client.on_message = lambda _client, _data, message: self.messages.put(message)
        if will:
            self.client.will_set(will, "gone", 1)
        properties = Properties(PacketTypes.CONNECT)
        properties.SessionExpiryInterval = 300 * lasting
        options = {"clean_start": not lasting, "properties": properties} if is_5 else {}
        self.client.connect(HOST, target.port("mqtt" if transport == "tcp" else "mqtt-ws"), **options)
        self.client.loop_start()
        self.session_present, reason = self.events.get(timeout=DEADLINE_S)
        assert reason == 0

    def subscribe(self, filter, qos):
        self.client.subscribe(filter, qos)
        assert self.events.get(timeout=DEADLINE_S) == [qos]

    def publish(self, *arguments, **options):
        sent = self.client.publish(*arguments, **options)
        sent.wait_for_publish(DEADLINE_S)
        assert sent.is_published()

    def message(self):
        return self.messages.get(timeout=DEADLINE_S)

    def close(self):
        self.client.disconnect()
        self.client.loop_stop()


@pytest.fixture(params=["tcp", pytest.param("websockets", marks=pytest.mark.only("millrace", "rabbitmq"))])
def start(request, target):
    clients = []

    def start(version, **options):
        clients.append(Paho(target, version, request.param, **options))
        return clients[-1]

    yield start
    for client in clients:
        client.close()


@pytest.mark.parametrize("qos", [0, 1, 2])
@pytest.mark.parametrize("version", VERSIONS)
def test_paho_sends_and_receives(start, topic, version, qos):
    subscriber, publisher = start(version), start(version)
    subscriber.subscribe(f"{topic}/+", qos)
    payloads = [b"", "grüße".encode(), bytes(range(256)), bytes(range(251)) * 600]
    for payload in payloads:
        publisher.publish(f"{topic}/ü", payload, qos)
    messages = [subscriber.message() for _ in payloads]
    assert [(m.topic, m.qos, m.retain, m.payload) for m in messages] == [(f"{topic}/ü", qos, False, payload) for payload in payloads]


@pytest.mark.parametrize("version", VERSIONS)
def test_paho_resumes_a_session(start, topic, name, version):
    first = start(version, client_id=name, lasting=True)
    first.subscribe(topic, 1)
    first.close()
    start(version).publish(topic, "while away", 1)
    second = start(version, client_id=name, lasting=True)
    assert second.message().payload == b"while away"
    # MQTT 3.1 has no such flag.
    assert second.session_present or version == "3.1"


@pytest.mark.parametrize("version", VERSIONS)
def test_paho_leaves_a_will(start, connect, topic, name, version):
    watcher = connect().subscribe(topic)
    start(version, client_id=name, will=topic)
    connect(name)
    assert watcher.message().payload == b"gone"


def test_paho_asks_and_answers(start, topic):
    asker, server = start("5"), start("5")
    asker.subscribe(f"{topic}/answers", 1)
    server.subscribe(f"{topic}/questions", 1)
    properties = Properties(PacketTypes.PUBLISH)
    properties.ResponseTopic, properties.CorrelationData = f"{topic}/answers", b"\x00\xff"
    asker.publish(f"{topic}/questions", "6 * 7", 1, properties=properties)
    question = server.message()
    server.publish(question.properties.ResponseTopic, "42", 1, properties=question.properties)
    answer = asker.message()
    assert (answer.payload, answer.properties.CorrelationData) == (b"42", b"\x00\xff")


@pytest.mark.slow
class TestMosquittoPrograms:
    @pytest.fixture
    def command(self, target):
        programs = mosquitto_programs()
        login = ["-h", HOST, "-p", str(target.port("mqtt")), "-u", target.mqtt_user, "-P", "guest"]
        return lambda program, *words: [programs / f"mosquitto_{program}", *login, *map(str, words)]

    @pytest.fixture
    def run(self, command):
        def run(*words, stdin=""):
            return subprocess.run(command(*words), input=stdin, stdout=subprocess.PIPE, text=True, timeout=DEADLINE_S, check=True).stdout

        return run

    @pytest.mark.parametrize("qos", [1, 2])
    @pytest.mark.parametrize("version", ["31", "311", "5"])
    def test_mosquitto_sub_gets_the_lines_of_mosquitto_pub(self, run, topic, name, version, qos):
        session = ["sub", "-V", version, "-i", name, "-c", "-q", qos, "-t", f"{topic}/#"]
        run(*session, "-E")
        run("pub", "-V", version, "-q", qos, "-t", f"{topic}/a", "-l", stdin="one\ntwo\nthree\n")
        assert run(*session, "-C", 3, "-F", "%q %t %p").splitlines() == [f"{qos} {topic}/a {word}" for word in ("one", "two", "three")]

    def test_mosquitto_sub_gets_a_retained_message_with_its_properties(self, run, topic):
        run("pub", "-V", 5, "-q", 1, "-t", topic, "-r", "-m", "on", "-D", "publish", "user-property", "k", "v", "-D", "publish", "content-type", "text/plain")
        assert run("sub", "-V", 5, "-t", topic, "-C", 1, "-F", "%r %p %P %C") == "1 on k:v text/plain\n"

    def test_mosquitto_rr_gets_its_answer(self, command, connect, topic):
        server = connect().subscribe(f"{topic}/questions")
        words = command("rr", "-t", f"{topic}/questions", "-e", f"{topic}/answers", "-m", "6 * 7", "-W", int(DEADLINE_S))
        with subprocess.Popen(words, stdout=subprocess.PIPE) as asker:
            server.publish(server.message().properties["response_topic"], b"42")
            assert asker.stdout.read() == b"42\n"
