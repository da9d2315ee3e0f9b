"""Fresh clones of a small workspace share one build directory, and the real cargo rebuilds exactly what differs."""

import os
import re
import subprocess
import tempfile
import unittest
from pathlib import Path

from source_times import finish, restore

FILES = {
    "Cargo.toml": '[workspace]\nresolver = "3"\nmembers = ["base", "app"]\n',
    "base/Cargo.toml": '[package]\nname = "base"\nedition = "2024"\n',
    "base/src/lib.rs": 'pub const TEXT: &str = include_str!("text");\n',
    "base/src/text": "one",
    "app/Cargo.toml": '[package]\nname = "app"\nedition = "2024"\n[dependencies]\nbase.path = "../base"\n',
    "app/src/main.rs": 'fn main() { print!("{}", base::TEXT); }\n',
}


class Clones(unittest.TestCase):
    def setUp(self):
        self.work = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.target = self.work / "target"
        self.target.mkdir()

    def run_in_clone(self, changes=None, is_ci=True, edits=None):
        """Returns the crates that were compiled, the program's output and the clone."""
        clone = Path(tempfile.mkdtemp(dir=self.work))
        for name, text in (FILES | (changes or {})).items():
            (clone / name).parent.mkdir(parents=True, exist_ok=True)
            (clone / name).write_text(text)
        subprocess.run("git init -q && git add .", shell=True, cwd=clone, check=True)
        if is_ci:
            restore(clone, self.target)
        for name, text in (edits or {}).items():
            (clone / name).write_text(text)
        ran = subprocess.run(["cargo", "run", "--offline", "--color", "never"], cwd=clone, check=True, capture_output=True, text=True,
                             env=os.environ | {"CARGO_TARGET_DIR": str(self.target)})
        if is_ci:
            finish(clone, self.target)
        return re.findall(r"Compiling (\w+)", ran.stderr), ran.stdout, clone

    def test_only_changed_crates_and_their_dependents_are_compiled(self):
        self.assertEqual(self.run_in_clone()[:2], (["base", "app"], "one"))
        self.assertEqual(self.run_in_clone()[:2], ([], "one"))
        self.assertEqual(self.run_in_clone({"app/src/main.rs": 'fn main() { print!("app"); }'})[:2], (["app"], "app"))
        self.assertEqual(self.run_in_clone({"base/src/text": "two"})[:2], (["base", "app"], "two"))
        self.assertEqual(self.run_in_clone()[1], "one")

    def test_a_changed_template_compiles_its_crate(self):
        self.run_in_clone({"base/templates/page.html": "one"})
        self.assertEqual(self.run_in_clone({"base/templates/page.html": "two"})[0], ["base", "app"])

    def test_a_build_of_another_checkout_is_not_trusted(self):
        self.run_in_clone()
        self.assertEqual(self.run_in_clone({"base/src/text": "other"}, is_ci=False)[1], "other")
        self.assertEqual(self.run_in_clone()[1], "one")

    def test_an_edit_during_a_run_is_not_kept(self):
        self.assertEqual(self.run_in_clone(edits={"base/src/text": "edited"})[1], "edited")
        self.assertEqual(self.run_in_clone()[1], "one")

    def test_a_new_configuration_of_clippy_counts_as_a_change(self):
        self.run_in_clone()
        self.assertEqual(self.run_in_clone({"base/.clippy.toml": ""})[0], ["base", "app"])

    def test_a_path_in_the_program_follows_the_checkout(self):
        main = {"app/src/main.rs": 'fn main() { print!(env!("CARGO_MANIFEST_DIR")); }'}
        for _ in range(2):
            _, printed, clone = self.run_in_clone(main)
            self.assertEqual(printed, str(clone / "app"))


if __name__ == "__main__":
    unittest.main()
