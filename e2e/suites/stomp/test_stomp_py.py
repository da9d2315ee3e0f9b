"""The client stomp.py, unmodified, and frames over a WebSocket."""

import contextlib
import queue as fifo

import pytest
import stomp
import websocket
from lib.ports import HOST
from lib.wait import DEADLINE_S
from lib.wire.stomp import encode
from stomp.adapter.ws import WSStompConnection


class Frames(stomp.ConnectionListener):
    def __init__(self):
        self.messages, self.receipts = fifo.Queue(), fifo.Queue()
        self.on_message, self.on_receipt = self.messages.put, self.receipts.put


@pytest.mark.parametrize("kind", [stomp.Connection10, stomp.Connection11, stomp.Connection12, WSStompConnection])
def test_a_client_sends_receives_and_commits(target, queue, kind):
    is_web = kind is WSStompConnection
    connection = kind([(HOST, target.port("stomp-ws" if is_web else "stomp"))], **({"ws_path": "/ws"} if is_web else {}))
    connection.set_listener("", frames := Frames())
    if kind is not stomp.Connection10:
        connection.transport.vhost = target.vhost
    connection.connect("guest", "guest", wait=True, headers={"host": target.vhost})
    connection.subscribe(queue, id="s", ack="client-individual", headers={"x-queue-type": "quorum"})
    transaction = connection.begin()
    connection.send(queue, "grüße", content_type="text/plain", headers={"url": "http://a"}, transaction=transaction)
    connection.commit(transaction)
    message = frames.messages.get(timeout=DEADLINE_S)
    assert (message.body, message.headers["url"], message.headers["content-type"]) == ("grüße", "http://a", "text/plain")
    ids = {stomp.Connection10: ["message-id"], stomp.Connection11: ["message-id", "subscription"]}.get(kind, ["ack"])
    connection.ack(*[message.headers[name] for name in ids], receipt="acked")
    assert frames.receipts.get(timeout=DEADLINE_S).headers["receipt-id"] == "acked"
    connection.disconnect()


@pytest.fixture
def web(target):
    url = f"ws://{HOST}:{target.port('stomp-ws')}/ws"
    with contextlib.closing(websocket.create_connection(url, DEADLINE_S, subprotocols=["v10.stomp", "v12.stomp"], http_no_proxy=["*"])) as web:
        assert web.subprotocol == "v12.stomp"
        web.send(encode("CONNECT", accept_version="1.2", host=target.vhost, login="guest", passcode="guest"))
        assert web.recv().startswith("CONNECTED\n")
        yield web


def test_each_frame_is_one_text_message(web, queue):
    bodies = [b"a", b"b" * 300_000, b"c"]
    frames = encode("SUBSCRIBE", id=1, destination=queue) + b"".join(encode("SEND", body, destination=queue) for body in bodies)
    web.send(frames[:10])
    web.send_binary(frames[10:])
    for body in bodies:
        opcode, frame = web.recv_data()
        assert opcode == websocket.ABNF.OPCODE_TEXT and frame.startswith(b"MESSAGE\n") and frame.endswith(b"\n\n" + body + b"\0\n")
    web.ping("there?")
    assert web.recv_data(control_frame=True) == (websocket.ABNF.OPCODE_PONG, b"there?")
    web.send(encode("DISCONNECT", receipt="bye"))
    assert web.recv() == "RECEIPT\nreceipt-id:bye\n\n\0\n"
    opcode, payload = web.recv_data()
    assert (opcode, payload[:2]) == (websocket.ABNF.OPCODE_CLOSE, (1000).to_bytes(2))


@pytest.mark.differs("the bytes go into a text message, which a browser refuses")
def test_a_frame_that_is_not_text_is_a_binary_message(web, client, queue):
    web.send(encode("SUBSCRIBE", id=1, destination=queue))
    client.ask("SEND", b"\xff", destination=queue)
    opcode, frame = web.recv_data()
    assert opcode == websocket.ABNF.OPCODE_BINARY and frame.endswith(b"\xff\0\n")
