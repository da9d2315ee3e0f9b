"""Hints, completion, `--watch` and YAML."""

import json
import subprocess

import pytest


@pytest.mark.parametrize(
    ("typed", "meant"),
    [
        ("create topic x --partitions 3", "topic put x --partitions 3"),
        ("describe queue x", "queue show x"),
        ("get queue x", "queue show x"),
        ("get topics -o json", "topic list -o json"),
        ("ls policies", "policy list"),
        ("queues", "queue list"),
        ("queues get x", "queue get x"),
        ("topic get x", "topic show x"),
        ("queue --vhost v rm x --dry-run", "queue delete x --dry-run --vhost v"),
        ("produce x", "topic produce x"),
        ("consume a;b", "topic consume 'a;b'"),
        ("queue publish x", "publish --queue x"),
    ],
)
def test_a_near_miss_gets_a_hint(cluster, typed, meant):
    ended = cluster.run(*typed.split(), check=False)
    assert ended.returncode == 2 and f" {meant}\n" in ended.stderr


@pytest.mark.parametrize(
    ("shell", "script", "expected"),
    [
        ("bash", "COMP_WORDS=(millrace queue list --wa); COMP_CWORD=3; _millrace millrace --wa list; echo $COMPREPLY", "--watch"),
        ("fish", "complete -C 'millrace queue pur'", "purge"),
        ("zsh", "echo $_comps[millrace]", "_millrace"),
    ],
)
def test_a_shell_loads_its_completion(cluster, tmp_path, shell, script, expected):
    (tmp_path / "script").write_text(cluster.run("completion", shell).stdout)
    start = "autoload compinit; compinit -uD; " if shell == "zsh" else ""
    command = [shell, "-c", f"{start}source ./script; {script}"]
    ended = subprocess.run(command, cwd=tmp_path, env=cluster.env, capture_output=True, text=True, check=True)
    assert ended.stdout.split()[0] == expected


def test_watch_prints_changes_outlasts_errors_and_ends_with_its_reader(cluster, name):
    assert name in cluster.fails("queue", "show", name, "--watch")
    assert "unexpected argument" in cluster.fails("queue", "delete", name, "--watch")
    cluster.run("queue", "put", name)
    watch = cluster.spawn("queue", "show", name, "--watch=0.1", "-o", "json")
    assert any('"ready": 0' in line for line in watch.stdout)
    cluster.run("publish", "--queue", name, "--body", "a")
    assert any('"ready": 1' in line for line in watch.stdout)
    cluster.run("queue", "delete", name)
    assert name in watch.stderr.readline()
    watch.stdout.close()
    cluster.run("queue", "put", name)
    assert watch.wait() == 0


def test_yaml_has_the_values_of_json(cluster, name):
    texts = ["", "no", "Null", "~", "1e3", "0x1f", "1:30", "2026-01-01", "a: b", "- #", "<<", " a\n", "\x1b\x7f\x85\u202e\ufeff\uffff😀", "\x01" * 250]
    value = {"texts": {text: text for text in texts}, "nested": [[1, [], {}], {"a": [True], "b": 2**63 - 1}, 1.5, 1e30, 1e-30]}
    cluster.run("queue", "put", name)
    bind = ["bind", "amq.direct", "--queue", name, "--argument", f"v={json.dumps(value)}"]
    assert cluster.yaml(*bind)[0]["binding"]["arguments"]["v"] == value
    cluster.run("queue", "delete", name)
