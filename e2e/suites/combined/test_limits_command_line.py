"""The limits on the files and the input of the command line. Each command runs under the memory cap too."""

import json
import re
import subprocess
import tempfile
from pathlib import Path

import yaml
from capped import MIB, Capped, compact, slow
from confluent_kafka import Consumer, TopicPartition
from lib.api import Refused
from lib.wait import DEADLINE_S, until


def topic(name, metadata=""):
    return f"apiVersion: millrace.dev/v1alpha1\nkind: Topic\nmetadata: {{name: {name}{metadata}}}\nspec: {{clusterRef: {{name: main}}, partitions: 1}}\n---\n"


def padded(text, size):
    return text + "#".ljust(size - len(text), "x")


def with_aliases(name, count):
    """A topic that expands to `count` times 64 KiB."""
    return topic(name, f", annotations: {{a: &a {'x' * 65_536}, {', '.join(f'a{n}: *a' for n in range(count - 1))}}}")


def management(broker):
    return "--management", f"http://guest:guest@127.0.0.1:{broker.ports['MANAGEMENT']}"


class CommandLine(Capped):
    def setUp(self):
        super().setUp()
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def millrace(self, *words, given=""):
        command = ["sh", "-c", f'echo $$ >{self.cgroup}/cgroup.procs && exec "$MILLRACE" "$@"', "millrace", *map(str, words)]
        ended = subprocess.run(command, input=given, capture_output=True, text=True, timeout=5 * DEADLINE_S, check=False)
        self.assertIn(ended.returncode, (0, 1, 2), "the command was killed")
        if ended.returncode:
            raise Refused(ended.stdout + ended.stderr)
        return ended.stdout


class Manifests(CommandLine):
    def tearDown(self):
        print(f"peak {int((self.cgroup / 'memory.max_usage_in_bytes').read_text()) // MIB} MiB ... ", end="", flush=True)

    def check(self, text):
        return self.millrace("check", "-f", "-", given=text)

    def test_4_mib_of_a_file(self):
        text = "".join(topic(f"t{n}") for n in range(32_000))
        self.check(padded(text, 4 * MIB))
        with self.refused("4 MiB"):
            self.check(padded(text, 4 * MIB + 1))

    def test_32_mib_of_a_file_to_convert(self):
        def definitions(size):
            return compact({"rabbit_version": "4.2.5", "queues": queues}).ljust(size)

        queues = [{"name": f"q{n}", "vhost": "/", "durable": True, "auto_delete": False, "arguments": {}} for n in range(20_000)]
        self.millrace("convert", "-f", "-", given=definitions(32 * MIB))
        with self.refused("32 MiB"):
            self.millrace("convert", "-f", "-", given=definitions(32 * MIB + 1))

    def test_512_bytes_of_a_key(self):
        def queue(size):
            return f"apiVersion: millrace.dev/v1alpha1\nkind: Queue\nmetadata: {{name: q}}\nspec: {{clusterRef: {{name: main}}, arguments: {{{'k' * size}: 1}}}}\n"

        self.check(queue(512))
        with self.refused("512 bytes"):
            self.check(queue(513))

    def test_200_levels_of_nesting(self):
        def nested(depth):
            return topic("t") + "apiVersion: example.com/v1\nkind: Other\nspec: " + "[" * (depth - 1) + "]" * (depth - 1)

        self.check(nested(200))
        with self.refused("200"):
            self.check(nested(201))

    def test_16_mib_of_a_resource_with_its_aliases(self):
        self.check(with_aliases("t", 250))
        with self.refused("larger than an API server stores"):
            self.check(with_aliases("t", 257))

    def test_192_mib_of_a_file_with_its_aliases(self):
        def documents(count):
            return topic("t") + "".join(with_aliases(f"t{n}", 128).replace("millrace.dev", "example.com") for n in range(count))

        self.check(documents(23))
        with self.refused("192 MiB"):
            self.check(documents(25))

    @slow
    def test_256_mib_of_all_resources(self):
        def add(files):
            for file in files:
                (self.folder / f"{file}.yaml").write_text("".join(topic(f"t{file}-{n}") for n in range(10_000)))
            self.millrace("check", "-f", self.folder)

        add(range(6))
        with self.refused("256 MiB"):
            add(range(6, 10))

    def test_1000_problems_are_shown(self):
        for count in (1000, 1001):
            with self.assertRaises(Refused) as refusal:
                self.check("".join(topic(f"t{n}").replace("partitions: 1", "partitions: many") for n in range(count)))
            self.assertEqual(str(refusal.exception).count("spec.partitions"), 1000)

    def test_about_500_characters_of_a_problem(self):
        with self.assertRaises(Refused) as refusal:
            self.check(topic("t").replace("partitions: 1", f"{'x' * 512}: 1"))
        self.assertIn(max(map(len, re.findall("spec.x.*", str(refusal.exception)))), range(400, 520))


class Export(CommandLine):
    def export(self, broker, kind):
        printed = self.millrace("export", "--strict", "--kind", kind, "--admin", f"127.0.0.1:{broker.ports['ADMIN']}")
        return [resource for resource in yaml.safe_load_all(printed) if resource]

    def test_63_characters_of_a_derived_name(self):
        broker = self.start()
        broker.channel().queue_declare("Q" * 255, durable=True)
        (queue,) = self.export(broker, "queue")
        self.assertEqual((len(queue["metadata"]["name"]), queue["spec"]["name"]), (63, "Q" * 255))

    def test_256_bindings_of_an_exchange(self):
        broker = self.start()
        channel = broker.channel()
        channel.exchange_declare("e", durable=True)
        channel.queue_declare("q", durable=True)
        for n in range(256):
            channel.queue_bind("q", "e", str(n))
        (exchange,) = self.export(broker, "exchange")
        self.assertEqual(len(exchange["spec"]["bindings"]), 256)
        channel.queue_bind("q", "e", "further")
        with self.refused("left out.*256"):
            self.export(broker, "exchange")

    def test_200_topics_of_a_group(self):
        def commit(numbers):
            for n in numbers:
                broker.topic(f"t{n}")
            consumer = Consumer(broker.kafka | {"group.id": "g"})
            consumer.commit(offsets=[TopicPartition(f"t{n}", 0, 0) for n in numbers], asynchronous=False)
            consumer.close()
            until("the commit", lambda: len(broker.admin("GET", "groups/g")["partitions"]) == numbers[-1] + 1)

        broker = self.start({"millrace.lag.interval.ms": 50})
        commit(range(200))
        (group,) = self.export(broker, "group")
        self.assertEqual(len(group["spec"]["topics"]), 200)
        commit([200])
        with self.refused("left out.*200"):
            self.export(broker, "group")

    def test_1_second_to_292_years_of_retention(self):
        broker, most_ms = self.start(), 2_562_047 * 3_600_000
        for admitted, refused in ((1000, 999), (most_ms, most_ms + 1)):
            broker.topic("orders", configs={"retention.ms": admitted})
            self.assertEqual(len(self.export(broker, "topic")), 1)
            broker.topic("orders", configs={"retention.ms": refused})
            with self.refused("left out"):
                self.export(broker, "topic")


class Input(CommandLine):
    def verb(self, broker, *words, given=""):
        door = ("--admin", f"127.0.0.1:{broker.ports['ADMIN']}") if words[0] == "topic" else management(broker)
        return self.millrace(*words, *door, given=given)

    @slow
    def test_4_mib_and_2000_keys_of_a_configuration(self):
        broker = self.start()
        required = broker.config.read_text()
        # The broker adds 9 keys that follow from its memory and its volume.
        text = required + "".join(f"listener.name.other{n}.max.connections=1\n" for n in range(2000 - 9 - required.count("\n")))
        broker.config.write_text(padded(text, 4 * MIB))
        broker.restart(is_killed=True)
        for cause, larger in (("4 MiB", padded(text, 4 * MIB + 1)), ("2001 keys", text + "num.partitions=1\n")):
            (self.folder / "larger").write_text(larger)
            with self.refused(cause):
                self.millrace("broker", "--config", self.folder / "larger")

    def test_64_mib_of_a_file_of_definitions_and_32_mib_without_white_space(self):
        def load(size, padding):
            text = compact({"queues": [], "unknown": "x" * (size - 26)}).ljust(padding)
            self.millrace("amqpctl", *management(broker), "import_definitions", "-", given=text)

        broker = self.start()
        load(32 * MIB, 64 * MIB)
        for size, padding in ((32 * MIB, 64 * MIB + 1), (32 * MIB + 1, 0)):
            with self.refused("a file may have 64 MiB"):
                load(size, padding)

    def test_8_mib_of_a_produced_line(self):
        broker = self.start()
        broker.topic("orders", configs={"max.message.bytes": 9 * MIB})
        self.verb(broker, "topic", "produce", "orders", given="\n".rjust(8 * MIB, "x"))
        with self.refused("8 MiB|8388608"):
            self.verb(broker, "topic", "produce", "orders", given="\n".rjust(8 * MIB + 1, "x"))

    def test_16_mib_of_a_published_body_and_64_mib_of_a_get(self):
        broker = self.start()
        broker.channel().queue_declare("q", durable=True)
        for _ in range(6):
            self.verb(broker, "publish", "--queue", "q", "--file", "-", given="~" * 16 * MIB)
        with self.refused("16 MiB|16777216"):
            self.verb(broker, "publish", "--queue", "q", "--file", "-", given="~" * (16 * MIB + 1))
        self.assertEqual(len(json.loads(self.verb(broker, "queue", "get", "q", "-n", 6, "-o", "json"))), 4)

    def test_1000_messages_of_a_get(self):
        broker = self.start()
        channel = broker.channel()
        channel.queue_declare("q", durable=True)
        for _ in range(1001):
            channel.basic_publish("", "q", b"x")
        self.assertEqual(len(json.loads(self.verb(broker, "queue", "get", "q", "-n", 1000, "-o", "json"))), 1000)
        with self.refused("1,?000"):
            self.verb(broker, "queue", "get", "q", "-n", 1001)
