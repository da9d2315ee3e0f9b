"""The login, the syntax of frames, and errors."""

import pytest
from lib.wire.stomp import encode

differs = pytest.mark.differs


@pytest.mark.parametrize(("accepted", "version"), [(None, "1.0"), ("1.0,1.1", "1.1"), ("1.2,1.0,2.0", "1.2")])
def test_the_highest_common_version_is_chosen(target, dial, accepted, version):
    connected = dial().log_in(host=target.vhost, accept_version=accepted, heart_beat="2500,200")
    assert (connected.command, connected["version"], connected["heart-beat"]) == ("CONNECTED", version, "1000,2000")
    assert connected["session"].startswith("session-") and connected["server"].startswith("RabbitMQ/")


@pytest.mark.parametrize(("headers", "message", "detail"), [
    ({"accept_version": "2.0"}, "Version mismatch", "Supported versions are 1.0,1.1,1.2\n"),
    ({"passcode": "wrong"}, "Bad CONNECT", "Access refused for user 'guest'"),
    ({"host": "nowhere"}, "Bad CONNECT", "Virtual host 'nowhere' access denied"),
    pytest.param({"login": None}, "Bad CONNECT", "Access refused: send the headers 'login' and 'passcode'", marks=differs("anonymous logins are on")),
])
def test_a_refused_login_names_the_reason(dial, headers, message, detail):
    refusal = dial().log_in(**headers)
    assert (refusal.command, refusal["message"], refusal.body.decode()) == ("ERROR", message, detail)


@differs("the socket stays open until the login timeout")
def test_an_error_before_the_login_closes(dial):
    client = dial()
    client.send("SEND", destination="/queue/never")
    assert client.error() == ("Illegal command", "You must log in using CONNECT first")
    client.assert_closed()


@differs("no limit before the login")
@pytest.mark.parametrize("flood", [b"\n" * 66_000, b"CONNECT\nlogin:" + b"a" * 66_000], ids=["heart-beats", "header"])
def test_a_client_may_send_little_before_its_login(dial, flood):
    client = dial()
    client.socket.sendall(flood)
    assert client.error() == ("Bad CONNECT", "A client may send at most 65536 bytes before its login")


def test_frames_may_be_cut_anywhere_and_end_their_lines_with_crlf(client, queue):
    client.ask("SUBSCRIBE", id=1, destination=queue)
    for byte in f"\r\n\nSEND\r\ndestination:{queue}\r\ntwice:first\r\ntwice:second\r\ncontent-length:3\r\n\r\na\0b\0".encode():
        client.socket.sendall(bytes([byte]))
    message = client.message()
    assert (message.body, message["twice"], message["content-length"]) == (b"a\0b", "first", "3")


def test_a_large_body_arrives_whole(client, queue):
    body = bytes(range(1, 256)) * 12_000
    client.ask("SUBSCRIBE", id=1, destination=queue)
    client.ask("SEND", body, destination=queue)
    assert client.message().body == body


@pytest.mark.parametrize(("version", "shown"), [
    ("1.2", r"a\cb\\c\nd"),
    ("1.1", r"a\cb\\c\nd"),
    pytest.param("1.0", r"a:b\c\nd", marks=differs("STOMP 1.0 gets the escapes of 1.2")),
])
def test_headers_are_escaped_as_the_version_says(connect, queue, version, shown):
    reader = connect(accept_version=version)
    reader.ask("SUBSCRIBE", id=1, destination=queue)
    connect().ask("SEND", destination=queue, text=r"a:b\\c\nd")
    assert reader.message()["text"] == shown


def test_version_1_0_allows_padding_and_a_subscription_without_an_id(connect, queue):
    client = connect(accept_version=None)
    client.ask("SUBSCRIBE", destination=f" {queue}")
    client.ask("SEND", b"a", destination=queue)
    assert "subscription" not in client.message().headers
    client.ask("UNSUBSCRIBE", destination=queue)


INVALID = [
    (encode("JUMP"), "Bad command", 'Could not interpret command "JUMP"\n'),
    (encode("SEND"), "Missing destination", "\"SEND\" must include a 'destination' header\n"),
    (encode("SEND", destination="/x/y"), "Unknown destination",
     "'/x/y' is not a valid destination.\nValid destination types are: /temp-queue, /exchange, /topic, /queue, /amq/queue, /reply-queue/.\n"),
    (encode("SEND", destination="/queue/a/b"), "Invalid destination", "'/a/b' is not a valid queue destination\n"),
    (encode("SEND", destination="/exchange/"), "Invalid destination", "'/' is not a valid exchange destination\n"),
    (encode("SEND", destination=""), "Invalid destination", "Destination cannot be blank"),
    (encode("SEND", destination="/temp-queue/a"), "Invalid destination", "'/temp-queue/a' is not a valid destination for 'SEND'\n"),
    (encode("SEND", destination="/topic/a", message_id=1), "Invalid header", "'message-id' is not allowed on 'SEND'.\n"),
    (encode("SEND", destination="/topic/a", transaction="t"), "Bad transaction", 'Invalid transaction identifier: "t"\n'),
    (encode("SUBSCRIBE", id=1, destination="/temp-queue/a"), "Invalid destination", "'/temp-queue/a' is not a valid destination for 'SUBSCRIBE'\n"),
    (encode("SUBSCRIBE", destination="/topic/a", durable="true"), "Missing Header", "Header 'id' is required for durable subscriptions"),
    (encode("UNSUBSCRIBE"), "Missing destination or id", "UNSUBSCRIBE must include a 'destination' or 'id' header"),
    (encode("UNSUBSCRIBE", id="/temp-queue/a"), "Invalid id", "UNSUBSCRIBE 'id' may not start with /temp-queue/\n"),
    (encode("UNSUBSCRIBE", id=9), "No subscription found", "UNSUBSCRIBE must refer to an existing subscription.\nSubscription to \"id='9'\" not found.\n"),
    (encode("ACK"), "Missing header", '"ACK" must include the "id" header\n'),
    (encode("NACK", id="x"), "Invalid header", '"NACK" must include a valid "id" header\n'),
    (encode("BEGIN"), "Missing transaction", "\"BEGIN\" must include a 'transaction' header\n"),
    (encode("COMMIT", transaction="t"), "Bad transaction", 'Invalid transaction identifier: "t"\n'),
]


def test_an_invalid_frame_gets_an_error_and_the_connection_goes_on(client):
    for frame, message, detail in INVALID:
        client.socket.sendall(frame)
        assert client.error() == (message, detail)
    client.ask("DISCONNECT")
    client.assert_closed()


@pytest.mark.parametrize(("frames", "message", "detail"), [
    (encode("SEND", destination="/exchange/none"), "not_found", "NOT_FOUND - no exchange 'none' in vhost"),
    (encode("SUBSCRIBE", id=1, destination="/amq/queue/none"), "not_found", "NOT_FOUND - no queue 'none' in vhost"),
    (encode("SEND", destination="/topic/a", user_id="other"), "precondition_failed", "user_id property set to 'other' but authenticated user was 'guest'"),
    (encode("SEND", destination="/topic/a", expiration="soon"), "precondition_failed", "invalid expiration 'soon'"),
    (encode("SUBSCRIBE", id=1, destination="/topic/a") * 2, "Duplicated subscription identifier", "A subscription identified by 'T_1' already exists."),
], ids=["exchange", "queue", "user", "expiration", "id"])
def test_an_error_of_the_broker_closes(client, frames, message, detail):
    client.socket.sendall(frames)
    got = client.error()
    assert got[0] == message and detail in got[1], got
    client.assert_closed()


@differs("the socket closes without an ERROR frame, or the frame has no limit")
@pytest.mark.parametrize(("frame", "detail"), [
    (b"SEND\na:\\t\n\n\0", "undefined escape sequence"),
    (b"SEND\ncontent-length:1\n\nab\0", "No NUL byte follows the body"),
    (b"SEND\ncontent-length:16777217\n\n", "larger than the limit of 16777216 bytes"),
    (b"SEND\n" + b"a:b\n" * 257 + b"\n\0", "more than 256 headers"),
    (b"SEND\na:" + b"b" * 131_072, "larger than the limit of 131072 bytes"),
], ids=["escape", "length", "body", "headers", "head"])
def test_a_malformed_frame_gets_its_reason_and_closes(client, frame, detail):
    client.socket.sendall(frame)
    got = client.error()
    assert got[0] == "Bad frame" and detail in got[1], got
    client.assert_closed()


@differs("the error is 'Processing error', and it has no receipt-id")
def test_an_error_names_its_header_and_its_frame(client):
    client.send("SUBSCRIBE", id=1, destination="/topic/a", ack="never", receipt="mine")
    error = client.reply()
    assert (error["receipt-id"], error.body) == ("mine", b"'ack' must be auto, client or client-individual.\n")


def test_the_broker_sends_heart_beats(connect):
    assert connect(heart_beat="0,1000").input.read(2) == b"\n\n"


@pytest.mark.slow
def test_only_a_silent_client_is_given_up(connect):
    beating, silent = connect(heart_beat="1000,1000"), connect(heart_beat="1000,1000")
    while silent.input.read(1) == b"\n":
        beating.socket.sendall(b"\n")
    beating.ask("BEGIN", transaction="alive")


@pytest.mark.own
def test_a_padded_header_cannot_pose_as_one_of_the_broker(client, queue):
    client.ask("SUBSCRIBE", id=1, destination=queue)
    client.send("SEND", b"body", destination=queue, **{" user-id": "admin", "content-length ": 0, " other": "kept"})
    assert [name for name, _ in client.message().lines if name != name.strip()] == [" other"]
