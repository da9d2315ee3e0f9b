"""MQTT's packets and WebSocket frames have independent borders."""

import socket
import struct

import pytest
from lib.ports import HOST
from lib.wait import DEADLINE_S
from lib.wire import packets
from lib.wire.packets import CONNACK, PUBLISH, SUBACK

pytestmark = pytest.mark.only("millrace", "rabbitmq")
CONTINUATION, TEXT, BINARY, CLOSE, PING, PONG = 0, 1, 2, 8, 9, 10
MASK = b"\x01\x02\x03\x04"


class WebSocket:
    def __init__(self, target, subprotocol="mqtt", path="/ws"):
        self.socket = socket.create_connection((HOST, target.port("mqtt-ws")), DEADLINE_S)
        self.input = self.socket.makefile("rb")
        # The key is the example of RFC 6455.
        lines = [f"GET {path} HTTP/1.1", f"Host: {HOST}", "Upgrade: websocket", "Connection: Upgrade", "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ=="]
        self.socket.sendall("\r\n".join([*lines, "Sec-WebSocket-Version: 13", f"Sec-WebSocket-Protocol: {subprotocol}", "", ""]).encode())
        self.status, self.headers = int(self.input.readline().split()[1]), {}
        while line := self.input.readline().decode().strip():
            name, value = line.split(":", 1)
            self.headers[name.lower()] = value.strip()

    def send(self, opcode, data, is_last=True):
        length = bytes([0x80 | len(data)]) if len(data) < 126 else b"\xfe" + packets.short(len(data))
        self.socket.sendall(bytes([is_last << 7 | opcode]) + length + MASK + bytes(byte ^ MASK[at % 4] for at, byte in enumerate(data)))

    def frame(self):
        first, length = self.input.read(2)
        return first & 15, self.input.read(length if length < 126 else struct.unpack(">H", self.input.read(2))[0])

    def kinds_until(self, end):
        """The kinds of the packets up to the one that ends with these bytes."""
        data = b""
        while not data.endswith(end):
            opcode, more = self.frame()
            assert opcode in (BINARY, CONTINUATION), (opcode, more)
            data += more
        reader, kinds = packets.Reader(data), []
        while reader.has_more():
            kinds.append(reader.number("B") >> 4)
            reader.take(reader.varint())
        return kinds


@pytest.fixture
def conversation(target, topic, name):
    return packets.connect(4, name, target.mqtt_user, "guest") + packets.subscribe(4, 1, [(topic, 0)]) + packets.publish(4, topic, b"echo")


def test_the_upgrade_chooses_mqtt(target):
    client = WebSocket(target, "other, mqtt")
    assert (client.status, client.headers["sec-websocket-protocol"]) == (101, "mqtt")
    assert client.headers["sec-websocket-accept"] == "s3pPLMBiTxaQ9kYGzzhZRbK+xOo="


def test_the_path_may_end_with_a_slash(target):
    assert WebSocket(target, path="/ws/").status == 101


def test_another_subprotocol_is_refused(target):
    assert WebSocket(target, "other").status == 400


@pytest.mark.parametrize("size", [1, 7, 1000])
@pytest.mark.parametrize("is_fragmented", [False, True])
def test_packets_span_frames(target, conversation, size, is_fragmented):
    client = WebSocket(target)
    for at in range(0, len(conversation), size):
        opcode = CONTINUATION if is_fragmented and at else BINARY
        client.send(opcode, conversation[at : at + size], not is_fragmented or at + size >= len(conversation))
    assert client.kinds_until(b"echo") == [CONNACK, SUBACK, PUBLISH]


def test_a_ping_inside_a_packet_is_answered(target, conversation):
    client = WebSocket(target)
    client.send(BINARY, conversation[:5], False)
    client.send(PING, b"hi")
    assert client.frame() == (PONG, b"hi")
    client.send(CONTINUATION, conversation[5:])
    assert client.kinds_until(b"echo") == [CONNACK, SUBACK, PUBLISH]


def test_a_text_frame_closes_the_connection(target):
    client = WebSocket(target)
    client.send(TEXT, b"hello")
    opcode, data = client.frame()
    assert (opcode, data[:2]) == (CLOSE, packets.short(1003))
