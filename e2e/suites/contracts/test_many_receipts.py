"""A large ledger keeps every receipt through a crash, a lost disk and a new shard member.

`run test_many_receipts` runs it, with BROKERS=4. RECEIPTS sets the size; 10 million need 20 GB of disk.
"""

import json
import os
import re
import shutil
import subprocess
import time
import unittest
from pathlib import Path

import shop
from shop import admin, await_ledger

RECEIPTS = int(os.environ.get("RECEIPTS", "10000000"))
PART = RECEIPTS // 10
ABENCH = Path(__file__).parents[2] / "peers/bin/abench"


def setUpModule():
    shop.start()


def abench(mode, part):
    flags = f"-type quorum -queue large -purge=false -size 200 -window 3000 -prefetch 3000 -timeout 1h -events part-{part} -records {PART}"
    return json.loads(subprocess.run([ABENCH, mode, "-urls", shop.AMQP, *flags.split()], stdout=subprocess.PIPE, check=True).stdout)


def data(broker):
    return shop.local.brokers[broker].data


def shard():
    [used] = [one for one in admin("GET", "shards") if one["queues"]]
    return used


def timed(action):
    """The seconds until all members are equal again."""
    began = time.monotonic()
    action()
    shop.await_equal_members(600)
    return round(time.monotonic() - began, 1)


def lose_disk(broker):
    with shop.local.killed(broker):
        for folder in filter(Path.is_dir, data(broker).iterdir()):
            shutil.rmtree(folder)


def replace_member(old):
    before = shard()
    [new] = set(range(4)) - set(before["members"])
    for verb, broker in [("grow", new), ("shrink", old)]:
        done = shop.millrace("shard", verb, str(broker), "--shard", str(before["id"]))
        assert done.returncode == 0, done.stderr
    shop.until("the new member", lambda: set(shard()["members"]) == set(before["members"]) - {old} | {new}, 600)


def report(receipts, rate):
    members = shard()["members"]
    memory = [int(re.findall(r"RssAnon:\s+(\d+)", Path(f"/proc/{shop.local.pid(one)}/status").read_text())[0]) for one in members]
    disk = sum(file.stat().st_size for file in data(members[0]).glob("**/ledgers/**/*") if file.is_file())
    figures = {"receipts": receipts, "events/s": rate, "memory MB": max(memory) // 1000, "receipts on disk MB": disk // 1_000_000}
    print(figures | {"restart s": timed(lambda: shop.kill(members[0])), "lost disk s": timed(lambda: lose_disk(members[1]))}, flush=True)


class ManyReceipts(unittest.TestCase):
    def test_every_member_finds_every_receipt(self):
        admin("PUT", "contracts/large", {"consumers": [{"name": "large", "accepts": [1], "queue": "large"}]})
        for part in range(10):
            rate = abench("both", part)["msgs_s"]
            await_ledger("large@1", receipts=(part + 1) * PART, pending=0)
            if part in (0, 9):
                report((part + 1) * PART, rate)
        print({"new member s": timed(lambda: replace_member(shard()["members"][2]))}, flush=True)
        print({"copies/s": min(abench("publish", part)["msgs_s"] for part in range(10))})
        status = await_ledger("large@1", receipts=RECEIPTS, pending=0)
        self.assertEqual(status["outcomes"]["duplicate-or-replay-suppressed"], RECEIPTS)
        # A member that had missed a receipt would have admitted the copy.
        shop.await_equal_members()
