"""A step that would lose data says so, and a refused restore names the point that has the data."""

import json
import re
import shutil
import time

from lib.api import Refused
from lib.case import Case, rfc3339
from lib.wait import UNAVAILABLE, until

BODIES = [b"%d" % number for number in range(10)]


class Refusals(Case):
    def refusal(self, cluster, *words):
        with self.assertRaises(Refused) as refused:
            cluster.millrace("restore", *words, "--as", "back")
        return str(refused.exception)

    def test_the_last_point_of_a_deleted_topic_is_named(self):
        cluster = self.backed_up(self.folder())
        cluster.topic("orders")
        cluster.await_point()
        cluster.produce("orders", BODIES)
        cluster.await_point()
        cluster.admin("DELETE", "topics/orders")
        cluster.await_point()

        self.assertIn("check the name", self.refusal(cluster, "topic", "unknown"))
        (last,) = re.findall(r"give the time (\S+Z),", self.refusal(cluster, "topic", "orders"))
        cluster.millrace("restore", "topic", "orders", "--as", "back", "--time", last)
        self.assertEqual(cluster.values("back"), BODIES)

    def test_the_earlier_timeline_of_a_time_is_named(self):
        cluster = self.backed_up(self.folder())
        cluster.topic("orders")
        at, earlier = rfc3339(cluster.await_point()["time_ms"]), cluster.status()["timeline"]
        cluster.millrace("backup", "new-timeline")
        cluster.await_status("the new timeline", lambda status: status["timeline"] not in (None, earlier) and status["newest"])
        self.assertRegex(self.refusal(cluster, "topic", "orders", "--time", at), f"timeline {earlier} of cluster .* has that time")

    def test_an_excluded_topic_is_not_restored_empty(self):
        cluster = self.backed_up(self.folder(), settings={"millrace.backup.exclude": "logs*"})
        cluster.topic("logs")
        cluster.produce("logs", BODIES)
        cluster.await_point()
        self.assertIn("millrace.backup.exclude", self.refusal(cluster, "topic", "logs"))


class Plans(Case):
    def test_a_dry_run_of_finish_counts_the_records_that_would_expire(self):
        store = self.folder()
        parent = self.backed_up(store, settings={"log.retention.check.interval.ms": 3_600_000})
        parent.topic("kept")
        parent.produce("kept", BODIES)
        parent.topic("orders", 1, {"retention.ms": 3_600_000})
        producer = parent.producer()
        for age_s in (7200, 7200, 0):
            producer.produce("orders", b"record", timestamp=int(time.time() - age_s) * 1000)
        producer.flush()
        channel = parent.channel()
        with channel.connection:
            channel.queue_declare("jobs", durable=True, arguments={"x-queue-type": "quorum", "x-message-ttl": 3_600_000})
            channel.basic_publish("", "jobs", b"job")
        parent.await_point()
        self.assertIn("would close the cluster to all clients", parent.millrace("restore", "hand-over", "--dry-run"))
        self.assertEqual(parent.admin("GET", "handover")["phase"], "none")
        parent.kill()

        cluster = self.restored(store)
        lost = "lost: up to 2 of 3 records of topic 'orders', up to 1 message of queue 'jobs' in vhost '/';"
        until("the plan", lambda: lost in cluster.millrace("restore", "finish", "--dry-run"))
        self.assertEqual(cluster.restore_status()["phase"], "held")
        self.assertIn("the restore is finished", cluster.millrace("restore", "finish"))

    def test_the_plan_of_a_forced_recovery_names_the_restore_that_loses_less(self):
        store = self.folder()
        cluster = self.backed_up(store, 3)
        cluster.topic("orders")
        survivor, *lost = cluster.brokers
        cluster.await_point()
        survivor.kill()
        cluster.produce("orders", BODIES)
        cluster.await_point()
        cluster.millrace("backup", "create", "friday", "--wait")
        cluster.kill()
        for broker in lost:
            shutil.rmtree(broker.data)
        cluster.launch(0)

        plan = json.loads(until("the plan", lambda: survivor.millrace("cluster", "recover", "--dry-run", "-o", "json"), despite=UNAVAILABLE))
        self.assertRegex(plan.get("backup", ""), "^newer than the kept brokers.*named backups friday")
        timeline, at = re.search(r"--timeline (\S+) --time (\S+)", plan["backup"]).groups()
        restored = self.restored(store, settings={"millrace.restore.timeline": timeline, "millrace.restore.time": at})
        self.assertEqual(restored.values("orders"), BODIES)
