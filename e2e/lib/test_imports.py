"""No suite imports another, puts another on its path, or starts its own brokers. What two of them need belongs in e2e/lib."""

import ast
import re
import tempfile
import unittest
from pathlib import Path

E2E = Path(__file__).resolve().parent.parent
SETS_PATH = re.compile(r"PYTHONPATH|sys\.path|spec_from_file_location")
# These folders count as suites too.
LARGE_SUITES = ("console", "faults", "peers")
STARTS_BROKER = re.compile(r"""(?:\bbroker["',]* +["']?--config|(?:millrace|MILLRACE)}?" local\b|["']local["'], +["']-)""")
CLUSTER_CLASS = re.compile(r"^ *class (?:Local|Standalone)?(?:Cluster|Brokers?)\b", re.MULTILINE)
EXCEPTIONS = [
    # It starts local mode as the README does.
    "examples/flights/run starts a broker",
    # The broker has a small volume, and one start must fail.
    "faults/small-container starts a broker",
    # The broker runs inside the image.
    "packaging/test_image.py starts a broker",
    # These brokers have the files and the ports of stored data.
    "released/spare_broker.py starts a broker",
    "released/stored_archive.py starts a broker",
    # An upgrade runs under the load and the checker of the fault campaign.
    "released/upgrade puts faults on its path",
    # These test the refusals of the command itself.
    "suites/combined/test_limits_command_line.py starts a broker",
    "suites/combined/test_limits_guards.py starts a broker",
    "suites/combined/test_limits_settings.py starts a broker",
]


def imported(text):
    for node in ast.walk(ast.parse(text)):
        if isinstance(node, ast.Import):
            yield from (alias.name.split(".")[0] for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            yield (node.module or "").split(".")[0]


def scripts(root):
    for file in sorted(root.rglob("*")):
        if file.is_file() and file.suffix in ("", ".py", ".sh") and file.name != Path(__file__).name and not {"target", "node_modules"} & set(file.relative_to(root).parts):
            text = file.read_text(errors="replace")
            if file.suffix or text.startswith("#!"):
                yield file, text


def violations(root):
    suites = [folder for folder in sorted((root / "suites").iterdir()) if folder.is_dir()]
    for file, text in scripts(root):
        name, is_in_suite = file.relative_to(root), root / "suites" in file.parents
        others = [suite for suite in suites if suite not in file.parents]
        for line in filter(SETS_PATH.search, text.splitlines()):
            before = r"""(?:suites/|\.\./|["'])""" if is_in_suite else r"""suites(?:/|["'] / ["'])"""
            yield from (f"{name} puts {suite.name} on its path" for suite in others if re.search(rf"""{before}{suite.name}(?:[/:"'\s]|$)""", line))
            for large in LARGE_SUITES:
                if large != name.parts[0] and re.search(rf"""(?:\.\./|e2e/|[/,] ["']){large}(?:[/:"'\s]|$)""", line):
                    yield f"{name} puts {large} on its path"
        is_python = file.suffix == ".py" or "python" in text.partition("\n")[0]
        for module in sorted(set(imported(text))) if is_python else ():
            is_foreign = module in ("suites", *LARGE_SUITES) or (is_in_suite and any((suite / f"{module}.py").exists() for suite in others))
            if is_foreign and not file.with_name(f"{module}.py").exists():
                yield f"{name} imports {module} of another suite"
        if name.parts[0] != "lib" and STARTS_BROKER.search(text):
            yield f"{name} starts a broker"
        if name.parts[0] != "lib" and CLUSTER_CLASS.search(text):
            yield f"{name} has a cluster class"


class Imports(unittest.TestCase):
    def test_this_tree(self):
        self.assertEqual(sorted(set(violations(E2E))), EXCEPTIONS)

    def offenders(self, files):
        root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (root / "suites").mkdir()
        for name, text in files.items():
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).write_text(text)
        return [line.split()[0] for line in violations(root)]

    def test_each_way_into_another_suite_is_found(self):
        allowed = {
            "faults/campaign/faults.py": "",
            "faults/campaign/main.py": "import faults",
            "peers/bin/links": "#!/bin/bash\nexport PYTHONPATH=$peers/..:$peers/../peers/backup",
            "suites/one/client.py": "",
            "suites/one/test_own.py": "import client\nfrom lib import wait",
            "suites/one/run": "#!/bin/bash\nexport PYTHONPATH=$here/../..",
        }
        forbidden = {
            "console/run": "#!/bin/bash\nexport PYTHONPATH=$here/../suites/one",
            "faults/sessions": '#!/usr/bin/env python3\nsys.path.insert(0, str(E2E / "peers"))',
            "faults/soak": "#!/usr/bin/env python3\nfrom peers import meter",
            "lib/load.py": "import faults.campaign",
            "peers/servers.py": 'sys.path.append(os.path.join(ROOT, "e2e/faults/campaign"))',
            "suites/two/run": "#!/bin/bash\nexport PYTHONPATH=$here/../one:$here/../..",
            "suites/two/test_name.py": "from client import connect",
            "suites/two/test_package.py": "from suites.one import client",
            "suites/two/test_path.py": 'sys.path.append(str(SUITES / "one"))',
        }
        self.assertEqual(self.offenders(allowed | forbidden), list(forbidden))

    def test_brokers_outside_the_harness_are_found(self):
        allowed = {"lib/cluster.py": 'class Cluster:\n    command = [binary, "broker", "--config", file]', "suites/one/test_one.py": "class OneBroker(Case): pass"}
        forbidden = {
            "console/large.py": "class Cluster: pass",
            "peers/local.py": 'Popen([binary, "local", "--brokers", "3"])',
            "peers/standalone.py": 'Popen([binary, "broker", "--config", file])',
            "suites/brokers.sh": '"$MILLRACE" broker --config "$file" &',
            "suites/local.sh": '"$MILLRACE" local &',
        }
        self.assertEqual(self.offenders(allowed | forbidden), list(forbidden))
