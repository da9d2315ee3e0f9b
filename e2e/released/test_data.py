"""The data directory of each release opens whole."""

import time
import urllib.request

import contents
import feature_level
import stored
import stored_events
from local_cluster import KAFKA, MANAGEMENT_PORT, admin, assert_preferred_members_lead, eventually, running, unpack


def assert_everything_is_found(binary, data, release, level):
    # No leader is to change while the queues are read.
    eventually(assert_preferred_members_lead)
    for shard in admin("shards"):
        eventually(lambda shard=shard: assert_members_are_equal(shard))
    wrong = stored.differences(contents.load(release / "contents.jsonl"), stored.read(binary, data, level), level)
    assert not wrong, "\n".join(wrong)


def assert_members_are_equal(shard):
    digests = [member["digest"] for member in admin(f"shards/{shard['id']}/digests", "POST")["members"]]
    assert len(digests) == 3 and len(set(digests)) == 1 and None not in digests, f"shard {shard['id']}: {digests}"


def assert_the_console_opens():
    origin = f"http://127.0.0.1:{MANAGEMENT_PORT}"
    login = urllib.request.Request(f"{origin}/console/login", b"user=guest&password=guest", {"Origin": origin})
    assert b"<h1>Overview</h1>" in urllib.request.build_opener(urllib.request.HTTPCookieProcessor).open(login).read()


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
