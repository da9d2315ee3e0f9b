import unittest

from clients import PARTITIONS, Member, admin, fill, new_topic, poll_until


def described(group):
    return admin.describe_consumer_groups([group])[group].result()


class Groups(unittest.TestCase):
    def test_a_live_group_migrates_in_both_directions_and_reads_each_record_once(self):
        topic, everybody, rounds = new_topic(), [], []

        def join(protocol):
            everybody.append(Member(topic, topic, protocol))
            return everybody[-1]

        def settles(members, kind):
            poll_until(members, lambda: all(m.assigned() == PARTITIONS // len(members) for m in members))
            self.assertEqual(described(topic).type.name, kind)
            fill(topic, range(100 * len(rounds), 100 * len(rounds) + 100))
            rounds.append(kind)
            poll_until(members, lambda: sum(len(m.numbers) for m in everybody) >= 100 * len(rounds))
            for member in members:
                member.consumer.commit(asynchronous=False)

        old = join("classic")
        settles([old], "CLASSIC")
        new = join("consumer")
        settles([old, new], "CONSUMER")
        new.consumer.close()
        settles([old], "CLASSIC")
        old.consumer.close()
        self.assertEqual(sorted(n for m in everybody for n in m.numbers), list(range(300)))

    def test_a_regular_expression_is_resolved_by_the_broker(self):
        first = new_topic()
        second, _unmatched = new_topic(first), new_topic(f"not-{first}")
        fill(first, range(10))
        fill(second, range(10, 20))
        member = Member(first, f"^{first}.*", "consumer", {"group.remote.assignor": "range"})
        poll_until([member], lambda: len(member.numbers) >= 20)
        self.assertEqual({p.topic for p in member.consumer.assignment()}, {first, second})
        self.assertEqual(described(first).partition_assignor, "range")
        member.consumer.close()

    def test_a_static_member_gets_its_partitions_back(self):
        topic = new_topic()
        members = [Member(topic, topic, "consumer", {"group.instance.id": name}) for name in "ab"]
        poll_until(members, lambda: all(m.assigned() == 2 for m in members))
        before = {p.partition for p in members[1].consumer.assignment()}
        members.pop().consumer.close()
        self.assertEqual(len(described(topic).members), 2)
        members.append(Member(topic, topic, "consumer", {"group.instance.id": "b"}))
        poll_until(members, lambda: members[1].assigned() > 0)
        self.assertEqual({p.partition for p in members[1].consumer.assignment()}, before)
        for member in members:
            member.consumer.close()
