"""Tools read the arguments of a converted queue back as they were declared."""

import base64
import json
import urllib.request

import pytest
import yaml
from lib.wait import DEADLINE_S


def management(cluster, path):
    login = {"Authorization": "Basic " + base64.b64encode(b"guest:guest").decode()}
    request = urllib.request.Request(f"{cluster.management.replace('guest:guest@', '')}/api/{path}", headers=login)
    with urllib.request.urlopen(request, timeout=DEADLINE_S) as response:
        return json.load(response)


@pytest.mark.parametrize(
    "arguments",
    [{}, {"x-queue-type": "classic"}, {"x-queue-mode": "lazy", "x-queue-version": 2, "x-max-length": 9}, {"x-queue-type": "quorum", "x-former-type": "classic"}],
)
def test_a_converted_queue_is_read_back_exported_and_imported_as_declared(cluster, name, tmp_path, arguments):
    cluster.run("vhost", "put", name)
    cluster.run("amqpctl", "set_permissions", "-p", name, "guest", ".*", ".*", ".*")
    channel = cluster.channel(name)
    channel.queue_declare("invoices", durable=True, arguments=arguments)
    cluster.run("queue", "convert", "invoices", "--vhost", name, "--yes")

    def read_back():
        definitions = management(cluster, f"definitions/{name}")
        for shown in (management(cluster, f"queues/{name}/invoices"), *management(cluster, f"queues/{name}"), *definitions["queues"]):
            assert (shown.get("type"), shown["arguments"]) == ("quorum", arguments)
        (listed,) = json.loads(cluster.run("amqpctl", "list_queues", "-p", name, "type", "arguments", "--formatter", "json", "--silent").stdout)
        assert (listed["type"], {key: value for key, _, value in listed["arguments"]}) == ("quorum", arguments)
        channel.queue_declare("invoices", durable=True, arguments=arguments)
        assert "x-former-arguments" not in cluster.run("queue", "show", "invoices", "--vhost", name, "-o", "json").stdout
        return definitions, cluster.yaml("queue", "show", "invoices", "--vhost", name)[0]["spec"]

    definitions, spec = read_back()
    assert (spec["type"], spec["arguments"]) == ("Quorum", {"x-former-type": "classic"})
    file = tmp_path / "definitions.json"
    file.write_text(json.dumps(definitions))
    cluster.run("amqpctl", "import_definitions", "-p", name, file)
    cluster.run("queue", "delete", "invoices", "--vhost", name, "--yes")
    cluster.run("amqpctl", "import_definitions", "-p", name, file)
    assert read_back() == (definitions, spec)

    (converted,) = [one["spec"] for one in yaml.safe_load_all(cluster.run("convert", "-f", file).stdout) if one["kind"] == "Queue"]
    assert (converted["type"], converted["arguments"]) == (spec["type"], spec["arguments"])
    channel.connection.close()
    cluster.run("vhost", "delete", name, "--yes")
