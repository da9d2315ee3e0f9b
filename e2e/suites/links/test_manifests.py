"""The kind Link in local mode and in `millrace check`. The source is another Millrace."""

import json
import os
import tempfile
from pathlib import Path
from typing import Any

import yaml
from lib import cluster as local_mode
from lib.manifests import resource
from lib.ports import free_offset
from lib.program import millrace
from lib.wait import until
from link_case import LinkCase
from moving import numbered


def manifests(bootstrap: str, allow: str = "127.0.0.1", kafka: Any = None, **spec: Any) -> list[Any]:
    source = {"bootstrap": [bootstrap], "topics": {"include": ["*"]}} | (kafka or {})
    return [
        resource("BrokerCluster", "shop", replicas=1, storage={"size": "1Gi"}, links={"allow": [allow]}),
        resource("Link", "old", **{"clusterRef": {"name": "shop"}, "kafka": source} | spec),
    ]


class Manifests(LinkCase):
    def write(self, documents: list[Any]) -> Path:
        path = Path(self.enterContext(tempfile.TemporaryDirectory())) / "manifests.yaml"
        path.write_text(yaml.safe_dump_all(documents))
        return path

    def test_local_mode_sends_the_secret_and_cuts_over(self) -> None:
        source = self.cluster(1, {})
        source.start()
        for topic in ("orders", "audit", "notes"):
            source.topic(topic)
            source.produce(topic, numbered(0, 10))
        secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "old"}}
        secret["stringData"] = {"security.protocol": "PLAINTEXT", "registry.username": "me", "registry.password": "hunter2"}
        data, offset = Path(self.enterContext(tempfile.TemporaryDirectory())) / "data", self.enterContext(free_offset())

        def states_with(expected: dict[str, str], **spec: Any) -> None:
            path = self.write([*manifests(source.kafka["bootstrap.servers"], kafka={"secretName": "old"}, **spec), secret])
            with local_mode.running(os.environ["MILLRACE"], data, "-f", path, "--port-offset", offset) as local:

                def states() -> dict[str, str]:
                    shown = millrace("link", "show", "old", "-o", "json", "--admin", f"localhost:{9644 + offset}").stdout
                    return {member["name"]: member["state"] for member in json.loads(shown)["status"]["members"]}

                until(f"the states {expected}", lambda: states() == expected)
                self.assertNotRegex(local.log.read_text(), "hunter2|skipped")

        states_with({"orders": "promoted", "audit": "following", "notes": "following"}, promote=["ord*"])
        states_with({"orders": "promoted", "audit": "promoted", "notes": "paused"}, promote=["ord*"], failOver=["audit"], paused=True)

    def test_check_names_the_field(self) -> None:
        closed = manifests("old:9092")
        del closed[0]["spec"]["links"]
        foreign = manifests("old:9092", clusterRef={"name": "shop", "namespace": "platform"})
        foreign[1]["metadata"]["namespace"] = "team"
        for documents, code, expected in [
            (manifests("old:9092"), 0, "2 resources are right"),
            (closed, 0, "allows no address"),
            (manifests("old:9092", allow="10.0.0.0/33"), 1, "spec.links.allow"),
            (manifests("me:hunter2@old:9092"), 1, "spec.kafka.bootstrap"),
            (manifests("old:9092", kafka={"topics": {"include": ["^orders$"]}}), 1, "no regular expression"),
            (foreign, 1, "create it in the namespace platform"),
        ]:
            with self.subTest(expected):
                done = millrace("check", "-f", self.write(documents))
                self.assertIn(expected, done.stdout + done.stderr)
                self.assertNotIn("hunter2", done.stdout + done.stderr)
                self.assertEqual(done.returncode, code)
