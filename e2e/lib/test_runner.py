"""The step runner of e2e/test, in a copy whose suites are short scripts."""

import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

E2E = Path(__file__).resolve().parent.parent


class Runner(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.root / "e2e/lib").mkdir(parents=True)
        for script in ("test", "lib/binary"):
            shutil.copy(E2E / script, self.root / "e2e" / script)

    def suite(self, name, body):
        return self.script(f"e2e/suites/{name}/run", body)

    def script(self, name, body):
        path = self.root / name
        path.parent.mkdir(parents=True)
        path.write_text(f"#!/bin/bash\n{body}\n")
        path.chmod(0o755)
        return name

    def run_steps(self, *words, **variables):
        env = {"PATH": os.environ["PATH"], "MILLRACE": "/bin/true", **variables}
        done = subprocess.run([self.root / "e2e/test", *words], env=env, text=True, capture_output=True, timeout=120)
        return done.returncode, done.stdout + done.stderr

    def test_a_failed_step_fails_the_run_and_stops_later_steps(self):
        code, output = self.run_steps(self.suite("bad", "exit 3"), self.suite("later", "touch ran"))
        self.assertEqual(code, 1)
        self.assertIn("failed: e2e/suites/bad/run", output)
        self.assertFalse((self.root / "ran").exists())

    def test_all_goes_on_after_a_failure(self):
        code, _ = self.run_steps("all", self.suite("bad", "exit 3"), self.suite("later", "touch ran"))
        self.assertEqual(code, 1)
        self.assertTrue((self.root / "ran").exists())

    def test_steps_run_side_by_side_and_a_failure_among_them_counts(self):
        os.mkfifo(self.root / "meeting")
        code, output = self.run_steps(self.suite("writer", "echo hello >meeting"), self.suite("reader", "cat meeting; exit 1"), JOBS="2")
        self.assertEqual(code, 1)
        self.assertIn("hello", output)
        self.assertTrue(output.rstrip().endswith("failed: e2e/suites/reader/run"), output)

    def test_the_simulation_runs_idle_beside_a_step_that_runs_alone_and_its_failure_counts(self):
        os.mkfifo(self.root / "meeting")
        self.script("e2e/simulator/run", "chrt -p $$ >meeting; exit 1")
        self.script("e2e/scenarios/run", "cat meeting")
        code, output = self.run_steps("simulation", "cluster", JOBS="2")
        self.assertEqual(code, 1)
        self.assertIn("SCHED_IDLE", output)
        self.assertTrue(output.rstrip().endswith("failed: simulation"), output)

    def test_no_step_has_a_second_try(self):
        self.suite("python", "! mkdir tried-first")
        for step in ("protocols", self.suite("flaky", "! mkdir tried")):
            self.assertEqual(self.run_steps(step)[0], 1)

    def test_a_step_that_hangs_fails_at_the_limit(self):
        self.assertEqual(self.run_steps(self.suite("stuck", "exec sleep infinity"), SUITE_LIMIT="0.1s")[0], 1)

    def test_an_unknown_stage_or_count_is_refused_before_any_step(self):
        step = self.suite("good", "touch ran")
        self.assertEqual(self.run_steps(step, "nothing")[0], 2)
        self.assertEqual(self.run_steps(step, JOBS="0")[0], 2)
        self.assertFalse((self.root / "ran").exists())


if __name__ == "__main__":
    unittest.main()
