"""`schema`."""

import json

import pytest
from confluent_kafka.schema_registry import Schema, SchemaRegistryClient, SchemaRegistryError


def test_a_subject_from_its_first_version_to_its_import(private_cluster, tmp_path):
    cluster = private_cluster()
    client = SchemaRegistryClient({"url": cluster.registry})
    first, wider, other = (tmp_path / f"{kind}.avsc" for kind in ("int", "long", "string"))
    for file in (first, wider, other):
        file.write_text(json.dumps({"type": "record", "name": "Order", "fields": [{"name": "id", "type": file.stem}]}))
    assert cluster.table("schema", "put", "s", first) == cluster.table("schema", "register", "s", first) == cluster.table("schema", "list")
    assert "is compatible" in cluster.run("schema", "check", "s", wider).stdout
    assert cluster.json("schema", "check", "s", wider) == {"subject": "s", "is_compatible": True}
    assert "not compatible" in cluster.fails("schema", "check", "s", other)
    second = cluster.json("schema", "register", "s", wider)
    assert second["id"] == cluster.json("schema", "show", "s")["id"] == client.get_version("s", 2).schema_id
    assert json.loads(cluster.run("schema", "show", "s", 1).stdout) == json.loads(first.read_text())
    assert cluster.table("schema", "config", "s", "--compatibility", "NONE")[0]["COMPATIBILITY"] == client.get_compatibility("s") == "NONE"
    assert cluster.json("schema", "config")["compatibilityLevel"] == "BACKWARD"

    assert cluster.table("schema", "mode", "s", "--set", "readonly") == [{"SUBJECT": "s", "MODE": "READONLY"}]
    with pytest.raises(SchemaRegistryError, match="read-only"):
        client.register_schema("s", Schema(other.read_text(), "AVRO"))
    assert cluster.json("schema", "mode", "s", "--unset") == {"mode": "READWRITE"}
    assert "add --force" in cluster.fails("schema", "mode", "--set", "IMPORT")

    export = tmp_path / "export.json"
    export.write_text(cluster.run("schema", "export").stdout)
    assert cluster.json("schema", "export") == json.loads(export.read_text())
    assert cluster.json("schema", "delete", "s", "--dry-run")["lost"].startswith("2 versions")
    assert cluster.terminal("schema", "delete", "s", answer="n")[0] == 1
    assert client.get_versions("s") == [1, 2]
    assert cluster.run("schema", "delete", "s").stdout == "subject 's' is deleted\n"
    assert cluster.json("schema", "delete", "s", "--permanent")["versions"] == [1, 2]
    assert client.get_subjects() == []
    assert cluster.json("schema", "import", export) == {"imported": 2}
    assert cluster.run("schema", "import", export, "--force").stdout == "2 versions are imported\n"
    assert cluster.json("schema", "list", "s")[1]["id"] == second["id"]
