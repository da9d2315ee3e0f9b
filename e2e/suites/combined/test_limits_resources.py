"""Each bound that `crds/yaml` states for a spec, at its value and one past it, through `millrace check` under the memory cap."""

import json
import re
import subprocess
from pathlib import Path

import yaml
from capped import MIB, Capped
from lib.wait import DEADLINE_S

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
UNITS_MS = {"ms": 1, "s": 1000, "m": 60_000, "h": 3_600_000}


def specs():
    """Yields each kind with the schema of its spec."""
    for file in sorted(DEFINITIONS.glob("*.yaml")):
        definition = yaml.safe_load(file.read_text())["spec"]
        yield definition["names"]["kind"], definition["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["spec"]


def fields(schema, path=()):
    yield path, schema
    inner = schema.get("properties", {}) | {ITEM: schema.get("items"), VALUE: schema.get("additionalProperties") or schema.get("properties", {}).get(VALUE)}
    for step, child in inner.items():
        if isinstance(child, dict):
            yield from fields(child, (*path, step))


def bounds(spec):
    """The path, the schema and the keyword of each bound."""
    return [(path, schema, keyword) for path, schema in fields(spec) for keyword in BOUNDS if keyword in schema]


def ruled(spec):
    """Yields the path, the last admitted value and the first refused one for each duration that a CEL rule bounds, and each quantity."""
    for path, schema in fields(spec):
        rules = " ".join(rule["rule"] for rule in schema.get("x-kubernetes-validations", []))
        for side, bound in re.findall(r"duration\(self\) ([<>])= duration\('(\w+)'\)", rules):
            if side == "<":
                yield path, bound, f"{bound}1ms"
            elif bound != "0s":
                count, unit = re.findall(r"(\d+)(\D+)", bound)[0]
                yield path, bound, f"{int(count) * UNITS_MS[unit] - 1}ms"
        for is_inclusive, bound in re.findall(r"(!?)quantity\(string\(self\)\)\.is\w+Than\(quantity\('(\w+)'\)", rules):
            yield (path, bound, int(bound.removesuffix("Mi")) * MIB - 1) if is_inclusive else (path, int(bound) + 1, int(bound))
        if "Pi?" in schema.get("pattern", ""):
            yield path, "7999Pi", "8000Pi"


def completed(schema, path, value):
    """A value of `schema` with `value` at `path`, and all required fields. The CEL rules judge only what has the right structure."""
    if not path and value is not None:
        return value
    if schema.get("type") == "array":
        return [completed(schema["items"], path[1:], value)]
    if schema.get("type") != "object":
        return "1Gi" if "Pi?" in schema.get("pattern", "") else sample(schema, 0)
    required = {name: completed(schema["properties"][name], (), None) for name in schema.get("required", [])}
    return required | {step: completed(schema["properties"][step], path[1:], value) for step in path[:1]}


def dotted(path):
    return "spec" + "".join("[0]" if step == ITEM else f".{step}" for step in path)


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
        """Each resource has only its field, so it also has problems that are not about the bound."""
        return self.check(kind, [placed(path, sized(schema, keyword, schema[keyword] + steps * BOUNDS[keyword][0])) for path, schema, keyword in batch])

    def check(self, kind, batch, name="r{}"):
        """Checks one resource a line, and returns the problems of each."""
        resources = ({"apiVersion": "millrace.dev/v1alpha1", "kind": kind, "metadata": {"name": name.format(n)}, "spec": spec} for n, spec in enumerate(batch))
        command = ["sh", "-c", f'echo $$ >{self.cgroup}/cgroup.procs && exec "$MILLRACE" check -f -']
        given = "\n".join(json.dumps(resource, ensure_ascii=False) for resource in resources)
        ended = subprocess.run(command, input=given, capture_output=True, text=True, timeout=DEADLINE_S, check=False)
        self.assertIn(ended.returncode, (0, 1), ended.stderr)
        lines = (ended.stdout + ended.stderr).splitlines()
        self.assertLess(len(lines), 1000)
        return ["\n".join(line for line in lines if line.startswith(f"<stdin>:{n + 1}: ")) for n in range(len(batch))]

    def test_each_bound_of_a_spec(self):
        count = 0
        for kind, spec in specs():
            for batch in batches(bounds(spec)):
                for (path, _, keyword), at, past in zip(batch, self.problems(kind, batch, 0), self.problems(kind, batch, 1), strict=True):
                    count += 1
                    name = dotted(path)
                    with self.subTest(f"{kind} {name} {keyword}"):
                        refusal = rf"{re.escape(name)}: .*({BOUNDS[keyword][1]}|nest at most 2 deep) "
                        self.assertNotRegex(at, refusal)
                        self.assertRegex(past, refusal)
        self.assertGreater(count, 400)

    def test_each_duration_and_quantity_that_a_rule_bounds(self):
        count = 0
        for kind, spec in specs():
            if not (cases := list(ruled(spec))):
                continue
            results = (self.check(kind, [completed(spec, case[0], case[side]) for case in cases]) for side in (1, 2))
            for (path, admitted, _), at, past in zip(cases, *results, strict=True):
                count += 1
                with self.subTest(f"{kind} {dotted(path)} {admitted}"):
                    # A small volume is admitted with a warning.
                    refusal = rf"{re.escape(dotted(path))}: (?!.*creates no new cluster)"
                    self.assertNotRegex(at, refusal)
                    self.assertRegex(past, refusal)
        self.assertGreater(count, 40)

    def test_40_characters_of_a_clusters_name(self):
        spec = completed(dict(specs())["BrokerCluster"], (), None)
        self.assertEqual(["metadata.name" in self.check("BrokerCluster", [spec], "c" * size)[0] for size in (40, 41)], [False, True])

    def test_64_characters_of_the_name_of_a_user_with_a_certificate(self):
        spec = {"clusterRef": {"name": "main"}, "authentication": "Certificate"}
        self.assertEqual(["64" in self.check("User", [spec], "u" * size)[0] for size in (64, 65)], [False, True])

    def tearDown(self):
        print(f"peak {int((self.cgroup / 'memory.max_usage_in_bytes').read_text()) // MIB} MiB ... ", end="", flush=True)
