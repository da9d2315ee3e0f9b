import time
import unittest

from confluent_kafka import AcknowledgeType, ShareConsumer
from confluent_kafka.admin import AlterConfigOpType, ConfigEntry, ConfigResource

from clients import BROKERS, PATIENCE_S, admin, fill, new_topic


class ShareGroups(unittest.TestCase):
    def test_only_released_records_are_delivered_again(self):
        topic = new_topic()
        reset = ConfigEntry("share.auto.offset.reset", "earliest", incremental_operation=AlterConfigOpType.SET)
        group = ConfigResource(ConfigResource.Type.GROUP, topic, incremental_configs=[reset])
        admin.incremental_alter_configs([group])[group].result()
        fill(topic, range(30))
        verdicts = [AcknowledgeType.ACCEPT, AcknowledgeType.RELEASE, AcknowledgeType.REJECT]
        delivered, deadline = [], time.monotonic() + PATIENCE_S
        with ShareConsumer({**BROKERS, "group.id": topic, "share.acknowledgement.mode": "explicit"}) as member:
            member.subscribe([topic])
            while len(delivered) < 40:
                self.assertLess(time.monotonic(), deadline, delivered)
                for record in member.poll(0.1):
                    number, count = int(record.value()), record.delivery_count()
                    delivered.append((number, count))
                    member.acknowledge(record, verdicts[number % 3] if count == 1 else AcknowledgeType.ACCEPT)
        self.assertEqual(sorted(delivered), sorted([(n, 1) for n in range(30)] + [(n, 2) for n in range(1, 30, 3)]))
