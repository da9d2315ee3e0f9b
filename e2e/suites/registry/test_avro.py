"""Drawn pairs of Avro schemas get the verdict of Avro's Java library."""

import collections
import copy
import http.client
import json
import os
import random
import subprocess
import unittest

PRIMITIVES = ["null", "boolean", "int", "long", "float", "double", "bytes", "string"]
WRITERS, READERS = 500, 20


def draw(dice, depth=0):
    """A named type may appear several times. `written` replaces the repetitions by its name."""
    kind = dice.choice(["record"] if depth == 0 else ["primitive"] * (2 * depth) + ["record", "union", "union", "enum", "fixed", "array", "map"])
    if kind == "primitive":
        return dice.choice([*PRIMITIVES, {"type": "long", "logicalType": "timestamp-millis"}])
    if kind == "union":
        branches = [draw(dice, depth + 1) for _ in range(dice.randint(1, 3))]
        return [branch for branch in branches if not isinstance(branch, list)] or ["null"]
    if kind in ("array", "map"):
        return {"type": kind, "items" if kind == "array" else "values": draw(dice, depth + 1)}
    schema = {"type": kind, "name": name(dice)}
    if dice.random() < 0.3:
        schema["aliases"] = [name(dice)]
    if kind == "fixed":
        schema["size"] = dice.randint(1, 2)
    elif kind == "enum":
        schema["symbols"] = dice.sample("XYZ", dice.randint(1, 3))
        if dice.random() < 0.3:
            schema["default"] = schema["symbols"][0]
    else:
        schema["fields"] = [field(dice, own, depth) for own in dice.sample("abcd", dice.randint(0 if depth else 2, 3))]
    return schema


def name(dice):
    return f"{dice.choice('mn')}.{dice.choice('ABC')}"


def field(dice, own, depth):
    drawn = {"name": own, "type": draw(dice, depth + 1)}
    if dice.random() < 0.3:
        drawn |= {"type": ["null", *(drawn["type"] if isinstance(drawn["type"], list) else [drawn["type"]])], "default": None}
    if dice.random() < 0.15:
        drawn["aliases"] = [dice.choice([other for other in "abcde" if other != own])]
    return drawn


def objects(schema):
    if isinstance(schema, dict):
        yield schema
    for child in schema.values() if isinstance(schema, dict) else schema if isinstance(schema, list) else []:
        yield from objects(child)


def edited(dice, schema):
    schema = copy.deepcopy(schema)
    for _ in range(dice.randint(1, 2)):
        part = dice.choice(list(objects(schema)))
        if "fields" in part and dice.random() < 0.6:
            part["fields"] = [own for own in part["fields"] if dice.random() < 0.8]
            part["fields"] += [field(dice, "e", 1)] if all(own["name"] != "e" for own in part["fields"]) else []
        elif "symbols" in part and dice.random() < 0.7:
            part["symbols"] = sorted({part["symbols"][0], dice.choice("XYZ")})
        elif "." in part.get("name", ""):
            part["aliases"], part["name"] = [dice.choice([part["name"], name(dice)])], name(dice)
        elif "name" in part:
            part.pop("default", None)
            part["type"] = dice.choice([draw(dice, 2), dice.choice(PRIMITIVES), ["null", part["type"]]])
    return schema


def written(schema, defined):
    if isinstance(schema, list):
        return [written(part, defined) for part in schema]
    if not isinstance(schema, dict):
        return schema
    if "." in schema.get("name", ""):
        if schema["name"] in defined:
            return schema["name"]
        defined.add(schema["name"])
    return {key: written(value, defined) for key, value in schema.items()}


class Avro(unittest.TestCase):
    def ask(self, path, schema):
        self.connection.request("POST", path, json.dumps({"schema": schema}), {"content-type": "application/json"})
        return json.load(self.connection.getresponse())

    def test_drawn_pairs_get_the_verdict_of_the_java_library(self):
        self.connection = http.client.HTTPConnection(os.environ["REGISTRY"].removeprefix("http://"))
        self.addCleanup(self.connection.close)
        dice = random.Random(int(os.environ.get("SEED", "1")))
        writers = [draw(dice) for _ in range(2 * WRITERS)]
        pairs = [[json.dumps(written(one, set())) for one in (writer, edited(dice, writer))] for writer in writers for _ in range(READERS)]
        java = ["java", "-XX:TieredStopAtLevel=1", "-cp", os.environ["AVRO_JARS"] + "/*", "Verdicts.java"]
        said = subprocess.run(java, input="".join(f"{a}\t{b}\n" for a, b in pairs), capture_output=True, text=True, check=True)
        counts, subjects = collections.Counter(), {}
        for (writer, reader), line in zip(pairs, said.stdout.splitlines(), strict=True):
            verdict, printed = line.split("\t")
            # The library throws where a field's name and aliases match two fields.
            if verdict == "NONE":
                continue
            if writer not in subjects:
                subject = f":.drawn:{len(subjects)}"
                subjects[writer] = subject, self.ask(f"/subjects/{subject}/versions", writer)
            subject, answer = subjects[writer]
            if printed:
                self.assertEqual(answer.get("schema"), printed, answer)
            if "id" in answer:
                answer = self.ask(f"/compatibility/subjects/{subject}/versions/1?verbose=true", reader)
            found = "INVALID" if answer.get("error_code") == 42201 else "COMPATIBLE" if answer["is_compatible"] else "INCOMPATIBLE"
            self.assertEqual(found, verdict, f"writer {writer}\nreader {reader}\n{answer}")
            counts[verdict] += 1
        self.assertGreaterEqual(counts["COMPATIBLE"] + counts["INCOMPATIBLE"], 10_000, counts)
        self.assertGreater(min(counts["COMPATIBLE"], counts["INCOMPATIBLE"]), 3_000, counts)
