"""The data directory of each release opens whole."""

import time
import urllib.request

import contents
import feature_level
import pytest
import stored
import stored_amqp
import stored_archive
import stored_events
import stored_kafka
from local_cluster import ADMIN_PORT, KAFKA, MANAGEMENT_PORT, admin, amqp, assert_preferred_members_lead, eventually, http, running, unpack


def assert_everything_is_found(binary, data, release, level):
    # No leader is to change while the queues are read.
    eventually(assert_preferred_members_lead)
    for shard in admin("shards"):
        eventually(lambda shard=shard: assert_members_are_equal(shard))
    wrong = stored.differences(contents.load(release / "contents.jsonl"), stored.read(binary, data, level), level)
    assert not wrong, "\n".join(wrong)
    if level >= 10:
        stored_archive.assert_backup_goes_on(binary, data)


def assert_members_are_equal(shard):
    digests = [member["digest"] for member in admin(f"shards/{shard['id']}/digests", "POST")["members"]]
    assert len(digests) == 3 and len(set(digests)) == 1 and None not in digests, f"shard {shard['id']}: {digests}"


def assert_the_console_opens():
    origin = f"http://127.0.0.1:{MANAGEMENT_PORT}"
    login = urllib.request.Request(f"{origin}/console/login", b"user=guest&password=guest", {"Origin": origin})
    assert b"<h1>Overview</h1>" in urllib.request.build_opener(urllib.request.HTTPCookieProcessor).open(login).read()


def assert_a_declaration_gives_a_fed_queue_its_declarer():
    def named():
        return {queue["name"] for queue in admin("health")["queues_without_declarer"]["first"]}

    def assert_only_the_other_is_named():
        assert named() & {"quorum-fed", "quorum-filtered"} == {"quorum-filtered"}

    assert "quorum-fed" in named()
    with amqp() as connection:
        connection.channel().queue_declare("quorum-fed", durable=True, arguments=stored_amqp.QUEUES["quorum-fed"][0])
    eventually(assert_only_the_other_is_named)


def test_everything_is_found_at_the_level_of_the_release(binary, release, level, tmp_path):
    data = unpack(release / "data.tar.xz", tmp_path)
    with running(binary, data, stored.config(level)):
        assert_everything_is_found(binary, data, release, level)
        assert_the_console_opens()
        assert feature_level.levels(KAFKA)[0] == level, "the level rose by itself"


def test_everything_is_found_after_a_raise_to_the_newest_level_and_a_restart(binary, release, level, tmp_path):
    data = unpack(release / "data.tar.xz", tmp_path)
    with running(binary, data, stored.config(level)):
        _, newest = feature_level.levels(KAFKA)
        feature_level.finalize(KAFKA, newest)
    with running(binary, data, stored.config(level)):
        assert feature_level.levels(KAFKA)[0] == newest
        assert_everything_is_found(binary, data, release, level)
        assert_a_declaration_gives_a_fed_queue_its_declarer()


def test_a_new_cluster_restores_the_backup_of_the_release(binary, release, level, tmp_path):
    if level < 10:
        pytest.skip("the release has no backup")
    with stored_archive.restoring(binary, unpack(release / "data.tar.xz", tmp_path), "backup", stored_archive.BACKUP):
        eventually(lambda: http(f"http://127.0.0.1:{ADMIN_PORT}/readyz"))
        found = stored_kafka.read_records([("orders", 0), ("late-mirror", 0)]) | stored_archive.read_tiered()
        compacted = stored_kafka.read_records([("balances", 0), ("balances-cleaned", 0)])
        with amqp() as connection:
            found |= stored_amqp.drain(connection, "classic", 4) | stored_amqp.drain(connection, "quorum-priority", 4)
    restored = ("record orders-0 ", "record late-mirror-0 ", "tiered ", "message classic ", "message quorum-priority ")
    everything = contents.load(release / "contents.jsonl")
    recorded = {name: value for name, value in everything.items() if name.startswith(restored)}
    # A restore marks messages as redelivered.
    for value in recorded.values():
        value.pop("redelivered", None)
    assert contents.differences(recorded, found) == []
    # The backup also has records that compaction has removed since.
    assert newest_balances(compacted) == newest_balances(everything)


def newest_balances(records):
    values = {(name.split()[1], record["key"]): record["value"] for name, record in sorted(records.items()) if name.startswith("record balances")}
    return {key: value for key, value in values.items() if value is not None}


def test_receipts_are_compared_until_a_ledger_may_forget_them():
    def differences(age_ms):
        oldest = {stored_events.OLDEST_RECEIPT: {"recordedAtMs": time.time() * 1000 - age_ms}}
        return stored.differences(oldest | {"contract": 1}, {}, 9)

    assert differences(stored_events.KEEP_MS // 2) == ["contract: is gone", f"{stored_events.OLDEST_RECEIPT}: is gone"]
    assert differences(stored_events.KEEP_MS) == ["contract: is gone"]


def test_the_comparison_allows_new_fields_and_nothing_else():
    stored = {"a": {"body": "x", "headers": [1, 2]}, "b": 1}
    assert contents.differences(stored, {"a": {"body": "x", "headers": (1, 2), "new": 0}, "b": 1}) == []
    assert contents.differences(stored, {"a": {"body": "y", "headers": [1]}, "c": 1}) == [
        "a.body: stored 'x', found 'y'", "a.headers: stored [1, 2], found [1]", "b: is gone", "c: was not stored"]
