"""`queue`, `publish` and `dlq`."""

import os
import signal

import pika
import pytest
from lib.wait import until

ODD = "\x1b[2J\u202e\x9b\t"


def declare(cluster, name, bodies=(), kind="quorum", **arguments):
    flags = [f"--argument=x-{key.replace('_', '-')}={value}" for key, value in arguments.items()]
    cluster.run("queue", "put", name, "--type", kind, *flags)
    if bodies:
        cluster.run("publish", "--queue", name, stdin="\n".join(bodies))
    return name


def await_counts(cluster, name, **wanted):
    until(f"{wanted} in {name}", lambda: wanted.items() <= cluster.json("queue", "show", name).items())


def bodies(cluster, name):
    await_counts(cluster, name, unacked=0)
    return [message["body"]["text"] for message in cluster.json("queue", "browse", name, "--limit", 1000)]


def poisoned(cluster, name, texts):
    dead = declare(cluster, name + "-dead")
    declare(cluster, name, texts, dead_letter_exchange="", dead_letter_routing_key=dead)
    cluster.run("queue", "get", name, "--reject", "-n", len(texts), "--yes")
    await_counts(cluster, dead, ready=len(texts))
    return dead


def test_a_queue_is_declared_shown_and_deleted(cluster, name):
    assert cluster.table("queue", "put", name)[0]["TYPE"] == "quorum"
    assert cluster.json("queue", "put", name)["outcome"] == "unchanged"
    assert cluster.run("publish", "--queue", name, "--body", "a").stdout == "published 1 message\n"
    assert cluster.table("queue", "show", name)[0]["READY"] == "1"
    assert cluster.table("queue", "browse", name)[0]["BODY"] == "a"
    assert name in [row["QUEUE"] for row in cluster.table("queue", "list")]
    assert name in [queue["name"] for queue in cluster.json("queue", "list")]
    assert cluster.json("queue", "delete", name, "--dry-run")["lost"].startswith("1 message,")
    assert "--if-empty keeps it" in cluster.fails("queue", "delete", name, "--dry-run", "--if-empty")
    assert cluster.run("queue", "delete", name).stdout == f"queue '{name}' is deleted\n"
    assert cluster.json("queue", "delete", declare(cluster, name)) == {"deleted": name, "vhost": "/"}
    assert name in cluster.fails("queue", "show", name)


def test_a_client_gets_what_was_published(cluster, name):
    declare(cluster, name)
    headers = ["--header=n=5", '--header=text="5"', "--header=id=123456789012345678901234", "--header=v=1.10"]
    flags = [*headers, "--content-type=text/plain", "--type=t", "--priority=3", "--message-id=m"]
    assert cluster.json("publish", "--queue", name, *flags, stdin=b"a\r\n\n\xff") == {"published": 3}
    cluster.run("publish", "--queue", name, "--file", "-", "--transient", stdin=b"x\ny\n")
    assert {"base64": "/w=="} in [message["body"] for message in cluster.json("queue", "get", name, "-n", 4)]
    await_counts(cluster, name, ready=4)
    with cluster.channel().connection as connection:
        got = [connection.channel().basic_get(name, auto_ack=True) for _ in range(4)]
    got = {body: properties for _, properties, body in got}
    assert {body: one.delivery_mode for body, one in got.items()} == {b"a": 2, b"": 2, b"\xff": 2, b"x\ny\n": 1}
    first = got[b"a"]
    assert (first.content_type, first.type, first.priority, first.message_id) == ("text/plain", "t", 3, "m")
    assert {"n": 5, "text": "5", "id": "123456789012345678901234", "v": "1.10"}.items() <= first.headers.items()


def test_a_message_that_arrives_nowhere_is_an_error(cluster, name):
    assert "to no queue" in cluster.fails("publish", "amq.direct", "--key", name, "--body", "a")
    assert f"no exchange '{name}'" in cluster.fails("publish", name, "--body", "a")
    assert f"no queue '{name}'" in cluster.fails("publish", "--queue", name, "--body", "a")
    declare(cluster, name, kind="classic", max_length=2, overflow="reject-publish")
    assert "line 3 has failed, after 2 published" in cluster.fails("publish", "--queue", name, stdin="a\nb\nc\nd")
    assert "more than 16 MiB" in cluster.fails("publish", "--queue", name, "--file", "/dev/zero")


def test_get_and_purge_remove_messages_only_when_told(cluster, name):
    long = "a" * 70_000
    declare(cluster, name, [long, "b", "c"], kind="classic")
    assert cluster.table("queue", "get", name)[0]["BODY"] == long
    assert "no dead-letter exchange; add --yes" in cluster.fails("queue", "get", name, "--reject")
    assert cluster.json("queue", "get", name, "--ack", "--dry-run", "--yes")["dry_run"]
    await_counts(cluster, name, ready=3)
    assert cluster.json("queue", "get", name, "--ack", "--yes")[0]["redelivered"]
    assert "lost: 2 messages; add --yes" in cluster.fails("queue", "purge", name)
    assert bodies(cluster, name) == ["b", "c"]
    assert cluster.json("queue", "purge", name, env={"MILLRACE_YES": "1"})["purged"] == name
    assert cluster.json("queue", "get", name) == []
    assert cluster.run("queue", "purge", name, "-y").stdout == f"queue '{name}' is purged\n"


@pytest.mark.parametrize("verb", ["delete", "purge"])
def test_a_terminal_is_asked(cluster, name, verb):
    declare(cluster, name, "ab")
    for answer in ["", "no", "\x04"]:
        code, screen = cluster.terminal("queue", verb, name, answer=answer)
        assert code == 1 and "Lost: 2 messages" in screen and "nothing was changed" in screen
    assert bodies(cluster, name) == ["a", "b"]
    assert cluster.terminal("queue", verb, name, answer="y")[0] == 0
    assert bodies(cluster, declare(cluster, name)) == []


@pytest.mark.parametrize("how", [*({"redirected": stream} for stream in ["stdin", "stdout", "stderr"]), {"env": {"MILLRACE_YES": "1"}}, {"is_typed": False}])
def test_a_script_that_deletes_is_not_asked(cluster, name, how):
    code, screen = cluster.terminal("queue", "delete", declare(cluster, name), **how)
    assert code == 0 and "[y/N]" not in screen
    cluster.fails("queue", "show", name)


def test_control_characters_stay_text(cluster, name):
    name = declare(cluster, name + ODD)
    cluster.run("publish", "--queue", name, "--body", ODD + "\n", "--header", f"{ODD}={ODD}")
    assert bodies(cluster, name) == [ODD + "\n"]
    for verb in ["show", "browse", "get", "purge", "delete"]:
        code, screen = cluster.terminal("queue", verb, name, answer="y")
        assert code == 0 and r"\u001b[2J\u202e\u009b\t" in screen and not set(screen) & set("\x1b\u202e\x9b\t")


def test_a_move_keeps_order_and_properties(cluster, name):
    source, target = declare(cluster, name, kind="classic"), declare(cluster, name + "-to")
    cluster.run("publish", "--queue", source, "--header=n=1", "--expiration=600000", stdin="a\nb\nc")
    assert cluster.json("queue", "move", source, "--to", target, "--dry-run")["messages"] == 3
    [job] = cluster.table("queue", "move", source, "--to", target, "--limit", 1)
    assert (job["ACTION"], job["DONE"]) == (f"move to {target}", "1")
    assert cluster.json("queue", "move", source, "--to", target)["done"] == 2
    assert (bodies(cluster, source), bodies(cluster, target)) == ([], ["a", "b", "c"])
    [message] = cluster.json("queue", "get", target)
    assert (message["routing_key"], message["properties"]["headers"]["n"], message["properties"]["expiration"]) == (source, 1, "600000")


def test_a_long_move_touches_nothing_beyond_its_limit(cluster, name):
    source, target, sent = declare(cluster, name), declare(cluster, name + "-to"), [str(number) for number in range(400)]
    with cluster.channel().connection as connection:
        unconfirmed = connection.channel()
        for body in sent:
            unconfirmed.basic_publish("", source, body)
        await_counts(cluster, source, ready=400)
    cluster.run("queue", "move", source, "--to", target, "--limit", 390)
    assert (bodies(cluster, target), bodies(cluster, source)) == (sent[:390], sent[390:])
    assert not cluster.json("queue", "get", source)[0]["redelivered"]


def test_a_move_leaves_what_the_destination_does_not_take(cluster, name):
    declare(cluster, name, "abcde", kind="classic")
    for target, why in [
        (name, "to itself"),
        (name + "-absent", name + "-absent"),
        (declare(cluster, name + "-ring", max_length=1), "drops its oldest"),
        (declare(cluster, name + "-stream", kind="stream"), "is a stream"),
        (declare(cluster, name + "-brief", message_ttl=0), "its TTL is 0"),
    ]:
        assert why in cluster.fails("queue", "move", name, "--to", target)
        assert why in cluster.fails("queue", "move", name, "--to", target, "--dry-run")
    checked = declare(cluster, name + "-checked", schema_check="id")
    assert f"(queue '{checked}')" in cluster.fails("queue", "move", name, "--to", checked)
    full = declare(cluster, name + "-full", kind="classic", max_length=2, overflow="reject-publish")
    assert "is full" in cluster.fails("queue", "move", name, "--to", full)
    assert [bodies(cluster, queue) for queue in (checked, full, name)] == [[], ["a", "b"], ["c", "d", "e"]]


def test_no_message_overtakes_one_that_the_destination_refuses(cluster, name):
    declare(cluster, name, ["a", "b" * 100, "c"], kind="classic")
    small = declare(cluster, name + "-small", kind="classic", max_length_bytes=50, overflow="reject-publish")
    cluster.fails("queue", "move", name, "--to", small)
    assert (bodies(cluster, small), bodies(cluster, name)) == (["a"], ["b" * 100, "c"])


def test_a_move_loses_nothing_when_its_broker_is_killed(private_cluster):
    cluster = private_cluster()
    sent = [str(number) for number in range(40)]
    declare(cluster, "from", sent)
    move = cluster.spawn("queue", "move", "from", "--to", declare(cluster, "to"), "--rate", 25)
    until("the first message", lambda: cluster.json("queue", "show", "to")["ready"])
    os.kill(cluster.pid(0), signal.SIGKILL)
    _, errors = move.communicate()
    assert move.returncode == 0, errors
    assert set(bodies(cluster, "to") + bodies(cluster, "from")) == set(sent)


def test_dead_letters_are_listed_replayed_and_dropped(cluster, name):
    dead = poisoned(cluster, name, "abcdefg")
    assert [row["REASON"] for row in cluster.table("dlq", "list", dead)] == ["rejected"] * 7
    assert [letter["source"] for letter in cluster.json("dlq", "list", dead)] == [name] * 7
    assert cluster.run("dlq", "show", dead).stdout.endswith("\na\n")
    assert cluster.json("dlq", "show", dead)["body"] == {"text": "a"}
    assert "to itself" in cluster.fails("dlq", "replay", dead, "--to", dead)
    code, screen = cluster.terminal("dlq", "drop", dead, "--all", answer="n")
    assert code == 1 and "Lost: 7 dead letters" in screen
    assert cluster.json("dlq", "drop", dead, "--dry-run")["selected"] == 7
    for verb in [["replay"], ["drop", "--all"]]:
        assert cluster.table("dlq", *verb, dead, "--limit", 1)[0]["DONE"] == "1"
        assert cluster.json("dlq", *verb, dead, "--limit", 1)["done"] == 1
    assert cluster.table("queue", "replay", dead, "--limit", 1)[0]["QUEUE"] == name
    assert cluster.json("queue", "replay", dead, "--limit", 1)["replayed"] == 1
    assert (bodies(cluster, name), bodies(cluster, dead)) == (list("abef"), ["g"])


def test_a_job_shows_its_progress_and_is_cancelled(cluster, name):
    dead = poisoned(cluster, name, "abc")
    replay = cluster.spawn("dlq", "replay", dead, "--rate", 0.01, "--id", "slow")
    assert any("of 3 examined" in line for line in replay.stderr)
    assert cluster.table("dlq", "jobs", dead)[0]["JOB"] == "slow"
    assert cluster.table("dlq", "cancel", dead, "slow")[0]["STATE"] == "cancelled"
    assert cluster.json("dlq", "cancel", dead, "slow")[0]["state"] == "cancelled"
    assert [job["state"] for job in cluster.json("dlq", "jobs", dead)] == ["cancelled"]
    assert replay.wait() == 1


def test_parked_keys_are_released_skipped_and_discarded(cluster, name):
    declare(cluster, name, group_key="key", max_parked=100)
    channel = cluster.channel()
    for key in "abcdef" * 2:
        channel.basic_publish("", name, key, pika.BasicProperties(headers={"key": key}))
    channel.connection.close()
    cluster.run("queue", "get", name, "-n", 12, "--reject", "--yes")
    await_counts(cluster, name, parked=6 * 2)
    assert sorted(row["KEY"] for row in cluster.table("queue", "parked", name)) == list("abcdef")
    assert cluster.json("queue", "skip", name, "--all", "--dry-run")["lost"].startswith("6 messages")
    assert "Lost: 2 messages" in cluster.terminal("queue", "discard", name, "--key", "a", answer="n")[1]
    assert cluster.json("queue", "parked", name)["keys"] == 6
    for verb, keys in [("release", "ab"), ("skip", "cd"), ("discard", "ef")]:
        assert cluster.run("queue", verb, name, "--key", keys[0]).stdout.startswith("1 keys")
        assert cluster.json("queue", verb, name, "--key", keys[1])["keys"] == 1
    await_counts(cluster, name, parked=0, ready=6)


def test_a_fed_queue_is_rewound(cluster, name):
    cluster.run("topic", "put", name, "--partitions", 1)
    cluster.run("topic", "produce", name, stdin="a\nb\n")
    declare(cluster, name, source_topic=name)
    assert cluster.json("queue", "rewind", name, "--from", "first")["rewound"] == name
    await_counts(cluster, name, ready=2)
    assert "2 messages" in cluster.run("queue", "rewind", name, "--from", "next", "--dry-run").stdout
    assert bodies(cluster, name) == ["a", "b"]
    assert "what comes next" in cluster.run("queue", "rewind", name, "--from", "next").stdout
    await_counts(cluster, name, ready=0)
    cluster.run("queue", "delete", name)
    assert name in cluster.json("topic", "delete", name).values()


def test_a_salvage_leaves_a_sound_queue_alone(cluster, name):
    declare(cluster, name, "a", kind="classic")
    assert cluster.json("queue", "salvage", name, "--dry-run")["lost"].startswith("nothing")
    assert cluster.table("queue", "salvage", name) == []
    assert cluster.json("queue", "salvage", name)["outcome"] == "in_service"


def test_rebalance_ends_with_the_preferred_leaders(cluster, name):
    declare(cluster, name)
    assert [row["BROKER"] for row in cluster.table("queue", "rebalance")] == ["0", "1", "2"]
    leaders, shards = cluster.json("queue", "rebalance"), cluster.http("GET", "v1/shards")
    assert [one["queues"] for one in leaders] == [sum(s["queues"] for s in shards if s["preferred"] == broker) for broker in range(3)]


def test_a_classic_queue_is_converted_with_its_messages(cluster, name):
    declare(cluster, name, "a", kind="classic")
    assert "cannot become classic again" in cluster.run("queue", "convert", name, "--dry-run").stdout
    assert "not confirmed" in cluster.terminal("queue", "convert", name, answer="n")[1]
    assert cluster.json("queue", "convert", name, "--cancel")["kind"] == "classic"
    assert cluster.run("queue", "convert", name).stdout == f"queue {name} is a quorum queue\n"
    converted = cluster.json("queue", "convert", name, "--no-wait")
    assert (converted["ready"], converted["arguments"]) == (1, {"x-former-type": "classic"})
    assert "cannot become a classic queue again" in cluster.fails("queue", "convert", name, "--cancel")
