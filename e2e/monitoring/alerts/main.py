"""Checks that each alert is complete, and runs its cases in promtool."""

import os
import subprocess
import sys
import tempfile
from pathlib import Path

import cases
import catalogue
import completeness
import yaml


def main() -> None:
    if found := list(completeness.problems(catalogue.ROOT)):
        sys.exit("\n".join(found))
    alerts, every = catalogue.alerts(catalogue.ROOT), cases.read(catalogue.ROOT)
    if found := [failure for alert in alerts if (failure := failures(alert, every))]:
        sys.exit("\n".join(found))
    print(f"alerts: ok ({len(every)} cases of {len(alerts)} alerts)")


def failures(alert: catalogue.Alert, every: list[cases.Case]) -> str:
    """What promtool says about the alert's cases, or nothing if they pass."""
    tests = [cases.promtool_test(case, alert.labels["severity"]) for case in every if case.alert == alert.name]
    report = ""
    with tempfile.TemporaryDirectory() as folder:
        # promtool names the file of a failed test, but not the test.
        files = [Path(folder, f"{test['name']}.yaml") for test in tests]
        for file, test in zip(files, tests, strict=True):
            file.write_text(yaml.safe_dump({"rule_files": [str(alert.file)], "evaluation_interval": "1m", "tests": [test]}))
        command = [os.environ.get("PROMTOOL", "promtool"), "test", "rules", *(file.name for file in files)]
        result = subprocess.run(command, cwd=folder, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
        if result.returncode != 0:
            report = f"{alert.name}:\n{result.stdout}"
    return report


if __name__ == "__main__":
    main()
