"""Each bound that `crds/yaml` states for a spec, at its value and one past it, through `millrace check` under the memory cap."""

import json
import re
import subprocess
from pathlib import Path

import yaml
from broker import DEADLINE_S
from capped import MIB, Capped

DEFINITIONS = Path(__file__).resolve().parents[3] / "crds" / "yaml"
# The step that passes a bound, and the words of the refusal.
BOUNDS = {
    "maximum": (1, "must be at most"),
    "minimum": (-1, "must be at least"),
    "maxLength": (1, "characters, at most"),
    "minLength": (-1, "characters, at least"),
    "maxItems": (1, "items, at most"),
    "minItems": (-1, "items, at least"),
    "maxProperties": (1, "entries, at most"),
}
ITEM, VALUE = 0, "key"


def bounds(schema, path=()):
    """Yields the path, the schema and the keyword of each bound."""
    yield from ((path, schema, keyword) for keyword in BOUNDS if keyword in schema)
    inner = schema.get("properties", {}) | {ITEM: schema.get("items"), VALUE: schema.get("additionalProperties") or schema.get("properties", {}).get(VALUE)}
    for step, child in inner.items():
        if isinstance(child, dict):
            yield from bounds(child, (*path, step))


def sample(schema, number):
    """A small value of the schema's type."""
    if "enum" in schema:
        return schema["enum"][number % len(schema["enum"])]
    return {"object": {}, "array": [], "integer": number + 1}.get(schema.get("type"), f"n{number}")


def sized(schema, keyword, size):
    if keyword.endswith("Length"):
        return "é" * size
    if keyword.endswith("Items"):
        return [sample(schema.get("items", {}), n) for n in range(size)]
    if keyword.endswith("Properties"):
        return {f"k{n}": "v" for n in range(size)}
    return size


def placed(path, value):
    for step in reversed(path):
        value = [value] if step == ITEM else {step: value}
    return value


def batches(cases):
    """The command shows 1,000 problems, and each item of a list can have three."""
    batch, problems = [], 0
    for path, schema, keyword in cases:
        most = 10 + 3 * schema[keyword] * keyword.endswith("Items")
        if problems + most > 900:
            yield batch
            batch, problems = [], 0
        batch.append((path, schema, keyword))
        problems += most
    yield batch


class Resources(Capped):
    def problems(self, kind, batch, steps):
        """Checks one resource a line. Each has only its field, so it also has problems that are not about the bound."""
        specs = (placed(path, sized(schema, keyword, schema[keyword] + steps * BOUNDS[keyword][0])) for path, schema, keyword in batch)
        resources = ({"apiVersion": "millrace.dev/v1alpha1", "kind": kind, "metadata": {"name": f"r{n}"}, "spec": spec} for n, spec in enumerate(specs))
        command = ["sh", "-c", f'echo $$ >{self.cgroup}/cgroup.procs && exec "$MILLRACE" check -f -']
        given = "\n".join(json.dumps(resource, ensure_ascii=False) for resource in resources)
        ended = subprocess.run(command, input=given, capture_output=True, text=True, timeout=DEADLINE_S, check=False)
        self.assertIn(ended.returncode, (0, 1), ended.stderr)
        lines = (ended.stdout + ended.stderr).splitlines()
        self.assertLess(len(lines), 1000)
        return ["\n".join(line for line in lines if line.startswith(f"<stdin>:{n + 1}: ")) for n in range(len(batch))]

    def test_each_bound_of_a_spec(self):
        count = 0
        for file in sorted(DEFINITIONS.glob("*.yaml")):
            definition = yaml.safe_load(file.read_text())["spec"]
            kind, spec = definition["names"]["kind"], definition["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["spec"]
            for batch in batches(bounds(spec)):
                for (path, _, keyword), at, past in zip(batch, self.problems(kind, batch, 0), self.problems(kind, batch, 1), strict=True):
                    count += 1
                    name = "spec" + "".join("[0]" if step == ITEM else f".{step}" for step in path)
                    with self.subTest(f"{kind} {name} {keyword}"):
                        refusal = rf"{re.escape(name)}: .*({BOUNDS[keyword][1]}|nest at most 2 deep) "
                        self.assertNotRegex(at, refusal)
                        self.assertRegex(past, refusal)
        self.assertGreater(count, 400)
        print(f"{count} bounds, peak {int((self.cgroup / 'memory.max_usage_in_bytes').read_text()) // MIB} MiB ... ", end="", flush=True)
