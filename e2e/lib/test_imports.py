"""No suite imports another, and no script puts a suite on its path. What two of them need belongs in e2e/lib."""

import ast
import re
import tempfile
import unittest
from pathlib import Path

E2E = Path(__file__).resolve().parent.parent
SETS_PATH = re.compile(r"PYTHONPATH|sys\.path|spec_from_file_location")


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
        for module in sorted(set(imported(text))) if is_in_suite and file.suffix == ".py" else ():
            is_foreign = module == "suites" or any((suite / f"{module}.py").exists() for suite in others)
            if is_foreign and not file.with_name(f"{module}.py").exists():
                yield f"{name} imports {module} of another suite"


class Imports(unittest.TestCase):
    def test_this_tree(self):
        self.assertEqual(list(violations(E2E)), [])

    def test_each_way_into_another_suite_is_found(self):
        root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name, text in {
            "suites/one/client.py": "",
            "suites/one/test_own.py": "import client\nfrom lib import wait",
            "suites/one/run": "#!/bin/bash\nexport PYTHONPATH=$here/../..",
            "suites/two/run": "#!/bin/bash\nexport PYTHONPATH=$here/../one:$here/../..",
            "suites/two/test_name.py": "from client import connect",
            "suites/two/test_package.py": "from suites.one import client",
            "suites/two/test_path.py": 'sys.path.append(str(SUITES / "one"))',
            "console/run": "#!/bin/bash\nexport PYTHONPATH=$here/../suites/one",
        }.items():
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).write_text(text)
        found = [line.split()[0] for line in violations(root)]
        self.assertEqual(found, ["console/run", "suites/two/run", "suites/two/test_name.py", "suites/two/test_package.py", "suites/two/test_path.py"])
