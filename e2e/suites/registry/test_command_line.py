"""`millrace schema`, and the registry of local mode."""

import contextlib
import json
import os
import socket
import subprocess
import tempfile
import unittest
from pathlib import Path

from lib import cluster
from lib.ports import free_offset

MILLRACE = os.environ["MILLRACE"]
SCHEMAS = Path(__file__).parent / "schemas"


def schema(*arguments, fails=False):
    done = subprocess.run([MILLRACE, "schema", *map(str, arguments)], capture_output=True, text=True, check=False)
    assert (done.returncode != 0) == fails, done
    return done.stderr if fails else done.stdout


@contextlib.contextmanager
def local(*options):
    """Yields the folder of a cluster with one broker, and the lines of its ready file."""
    with (
        tempfile.TemporaryDirectory() as name,
        cluster.running(MILLRACE, Path(name) / "data", "--brokers", 1, *options) as started,
    ):
        yield Path(name), started.addresses()


class CommandLine(unittest.TestCase):
    def test_an_export_keeps_every_id_in_a_secured_cluster(self):
        with local() as (folder, ready), local("--tls") as (other, _):
            source, target = ["--registry", ready["registry"]], ["--credentials", other / "data/users/admin"]
            for ending, name, context in (("avsc", "base.Money", ""), ("json", "money.json", ":.web:"), ("proto", "money.proto", "")):
                schema(*source, "register", f"{context}z/{ending}", SCHEMAS / f"money.{ending}")
                table = schema(*source, "register", f"{context}a/{ending}", SCHEMAS / f"order.{ending}", "--reference", f"{name}=z/{ending}:latest")
            self.assertEqual(table.split()[5:], ["a/proto", "1", "4", "PROTOBUF", "1"])
            self.assertIn("NAME_MISMATCH", schema(*source, "check", "a/avsc", SCHEMAS / "money.avsc", fails=True))
            self.assertEqual(schema(*source, "config", "a/avsc", "--compatibility", "none").split()[2:], ["NONE", "STRICT"])
            self.assertIn("is compatible", schema(*source, "check", "a/avsc", SCHEMAS / "money.avsc"))
            schema(*source, "register", "a/avsc", SCHEMAS / "money.avsc")
            schema(*source, "delete", "a/avsc", 1)
            schema(*source, "delete", "z/avsc")
            self.assertEqual([version["version"] for version in json.loads(schema(*source, "list", "a/avsc", "-o", "json"))], [2])
            self.assertIn(".base.Money total = 2;", schema(*source, "show", "a/proto"))

            export = folder / "export.json"
            export.write_text(schema(*source, "export"))
            self.assertEqual(schema(*target, "import", export), "7 versions are imported\n")
            self.assertEqual(schema(*target, "export"), export.read_text())
            self.assertIn("give --force", schema(*target, "import", export, fails=True))
            schema(*target, "import", export, "--force")
            self.assertEqual(schema(*target, "export"), export.read_text())
            self.assertEqual(schema(*target, "list"), schema(*source, "list"))
            self.assertEqual(json.loads(schema(*target, "register", "new", SCHEMAS / "money.json", "-o", "json"))["id"], 5)

    def test_local_mode_starts_beside_another_registry(self):
        for options in ([], ["--tls"]):
            with free_offset() as offset, socket.create_server(("127.0.0.1", 8081 + offset)), local("--port-offset", offset, *options) as (_, ready):
                self.assertNotIn("registry", ready)
        with local("--no-registry") as (_, ready):
            self.assertNotIn("registry", ready)
