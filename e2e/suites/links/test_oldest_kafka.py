"""A move from a real Kafka 2.1, the oldest source. It has ZooKeeper and no topic ids."""

from batches import await_copy, seen, stored
from confluent_kafka.admin import NewTopic
from lib.links import Link, committed, kafka_spec
from lib.ports import free_port
from lib.servers.peers import PEERS, QUICK_JVM, Kafka, kafka_java, output
from lib.wait import DEADLINE_S, until
from link_case import LinkCase
from moving import await_stop, await_values, commit, numbered


class OldestKafka(Kafka):
    def start(self):
        keeper = free_port()
        files = {
            "zookeeper": {"dataDir": self.folder / "zookeeper", "clientPortAddress": "127.0.0.1", "clientPort": keeper, "admin.enableServer": "false"},
            "server": {
                "zookeeper.connect": f"127.0.0.1:{keeper}",
                "zookeeper.connection.timeout.ms": int(DEADLINE_S * 1000),
                "zookeeper.session.timeout.ms": 60_000,
                "listeners": f"PLAINTEXT://{self.address}",
                "auto.create.topics.enable": "false",
                "log.cleaner.enable": "false",
                **{key: value for key, value in self.settings.items() if key.startswith(("log.", "group.", "offsets.", "transaction."))},
            },
            "log4j": {"log4j.rootLogger": "WARN, out", "log4j.appender.out": "org.apache.log4j.ConsoleAppender", "log4j.appender.out.layout": "org.apache.log4j.SimpleLayout"},
        }
        for name, settings in files.items():
            (self.folder / name).with_suffix(".properties").write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
        jvm = [kafka_java()[0], *QUICK_JVM, f"-Dlog4j.configuration=file:{self.folder}/log4j.properties", "-cp", f"{output(PEERS / 'bin/jars', 'kafka-2.1')}/*"]
        self.spawn([*jvm, "org.apache.zookeeper.server.ZooKeeperServerMain", self.folder / "zookeeper.properties"], [keeper])
        self.spawn([*jvm, "kafka.Kafka", self.folder / "server.properties"], [self.port])
        admin = self.client()
        until("the controller of Kafka", lambda: admin.list_topics(timeout=DEADLINE_S).controller_id >= 0)


class FromOldestKafka(LinkCase):
    def test_a_move_with_transactions_old_formats_offsets_and_forwarded_writes(self):
        source = OldestKafka()
        self.addCleanup(source.close)
        self.addCleanup(self.show_after_failure, source)
        source.start()
        source.topic("orders")
        producer = source.producer({"transactional.id": "shop", "compression.type": "lz4"})
        producer.init_transactions(DEADLINE_S)
        for values, end in ((numbered(0, 5), producer.commit_transaction), ([b"aborted"], producer.abort_transaction)):
            producer.begin_transaction()
            for value in values:
                producer.produce("orders", value)
            producer.flush(DEADLINE_S)
            end(DEADLINE_S)
        commit(source, "billing", "orders", 3)
        old_formats = {"format0": "0.9.0", "format1": "0.10.2"}
        for topic, version in old_formats.items():
            source.topic(topic, configs={"message.format.version": version})
            for codec, values in (("none", numbered(0, 3)), ("gzip", [b"x" * 500] * 3)):
                plain = source.producer({"enable.idempotence": False, "compression.type": codec, "linger.ms": 50})
                for value in values:
                    plain.produce(topic, value)
                plain.flush(DEADLINE_S)
        source.topic("again")
        source.produce("again", numbered(0, 3))

        target = self.target()
        link = Link(target, "old", kafka_spec(source, writes="forward"))
        self.assert_ok(link.check())
        link.put().await_state("following")
        await_values(target, "orders", numbered(0, 5))
        for topic in old_formats:
            await_copy(source, target, topic)
            self.assertEqual([record[:3] for record in seen(target, topic)], [(offset, None, value) for offset, value in enumerate(numbered(0, 3) + [b"x" * 500] * 3)])
        until("the group's offset", lambda: committed(target, "billing") == {("orders", 0): 3})
        target.produce("orders", numbered(5, 10))
        await_values(target, "orders", numbered(0, 10))
        self.assertEqual(stored(target, "orders"), stored(source, "orders"))
        await_values(target, "again", numbered(0, 3))
        self.assert_ok(link.act("verify"))
        self.assert_ok(link.act("promote", "orders", *old_formats))
        target.produce("orders", [b"here"])
        self.assertEqual((target.values("orders"), source.values("orders")), ([*numbered(0, 10), b"here"], numbered(0, 10)))

        # Only the last batch tells the new topic from the old one.
        target.kill()
        admin = source.client()
        admin.delete_topics(["again"], operation_timeout=DEADLINE_S)["again"].result(DEADLINE_S)
        # The name stays taken for a moment after the answer.
        until("the new topic", lambda: not admin.create_topics([NewTopic("again", 1, 1)])["again"].exception(DEADLINE_S))
        source.produce("again", numbered(10, 20))
        target.start()
        self.assertEqual(await_stop(link, "again"), "Diverged")
        self.assertEqual(target.values("again"), numbered(0, 3))

    def assert_ok(self, report):
        self.assertTrue(report["is_ok"], report)
