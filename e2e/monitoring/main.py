"""Tests the dashboards and the runbooks. `run` calls this in a private network, with MILLRACE and HELM set."""

import os
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

import autoscaling
import dashboards
import pages
import queries
import servers
import workload
from alerts import catalogue

# The reason of the `skip` marker on a runbook's block that this test runs.
RUNS_HERE = "e2e/monitoring/run runs this block"
CONTRACTS = "millrace-contracts"
# Stands in for kubectl in those blocks. It runs the plugin's commands, and those in a broker's pod, against the local brokers.
KUBECTL = f"""
kubectl() {{
  local ports=({" ".join(map(str, servers.ADMIN_PORTS))})
  case "$*" in
    "millrace -n shop "*) millrace "${{@:4}}" ;;
    "-n shop exec main-"[0-2]" -c broker -- /millrace "*) MILLRACE_ADMIN=localhost:${{ports[${{4#main-}}]}} millrace "${{@:9}}" ;;
    *) echo "this test cannot run: kubectl $*" >&2; return 1 ;;
  esac
}}
"""


def main() -> None:
    if sys.argv[1:] == ["--update"]:
        for path, text in dashboards.generated().items():
            path.write_text(text)
        return
    if {path: path.read_text() for path in dashboards.CHART.glob("dashboards/*")} != dashboards.generated():
        sys.exit("charts/millrace/dashboards differs from panels/: run e2e/monitoring/run --update")

    manifests = rendered_chart()
    installed, expected = queries.installed(manifests), queries.expectations()
    if installed.keys() != expected.keys():
        sys.exit(f"the chart installs {sorted(installed)}, and expected.yaml has {sorted(expected)}")
    if found := [problem for uid, board in installed.items() for problem in queries.static_problems(board, expected[uid])]:
        sys.exit("\n".join(found))

    # on_kubernetes.py runs its queries.
    del installed[queries.OPERATOR]
    contracts = installed.pop(CONTRACTS)
    read = {metric for alert in catalogue.alerts(catalogue.ROOT) for metric in catalogue.METRIC.findall(alert.expression)}
    read -= catalogue.operator_metrics(catalogue.ROOT)
    # These brokers have no TLS. The scenario `secured` checks the metrics of certificates.
    read = {metric for metric in read if not metric.startswith("millrace_certificate_")}
    # The scenario `standby` checks this one.
    read.remove("millrace_standby_lag_seconds")
    binary = os.environ["MILLRACE"]
    with (
        tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder,
        servers.running(binary, manifests, Path(folder)),
        workload.running(),
    ):
        servers.await_none(lambda: [problem for uid, board in installed.items() for problem in queries.problems(board, expected[uid])])
        # After the dashboards, whose figures do not count these groups and ledgers.
        autoscaling.check()
        workload.hold_share_dead_letter()
        workload.fail_records()
        workload.lose_a_record()
        workload.fill_ledgers()
        servers.await_none(lambda: list(queries.problems(contracts, expected[CONTRACTS])))
        servers.await_none(lambda: [*queries.absent(read), *servers.failing_rules()])
        blocks = run_runbooks(binary, Path(folder))
    installed[CONTRACTS] = contracts
    count = queries.count(installed.values())
    print(f"monitoring: ok ({count} queries of {len(installed)} dashboards, {blocks} blocks of runbooks)")


def rendered_chart() -> str:
    values = "monitoring.podMonitor=true,monitoring.prometheusRule=true,monitoring.dashboards=true,monitoring.interval=1s"
    command = [os.environ["HELM"], "template", "millrace", str(dashboards.CHART), "--kube-version", "1.34.0", "--set", values]
    return subprocess.run([*command, "--set", "crds.enabled=false"], stdout=subprocess.PIPE, text=True, check=True).stdout


def run_runbooks(binary: str, folder: Path) -> int:
    """Their examples name the workload's objects, and change them."""
    (folder / "millrace").symlink_to(binary)
    environment = {"PATH": f"{folder}:{os.environ['PATH']}"}
    runbooks = sorted(pages.ROOT.glob("docs/runbooks/*.md"))
    blocks = [block for path in runbooks for block in pages.read(path).blocks if block.argument == RUNS_HERE]
    if not blocks:
        sys.exit(f"no block of a runbook is marked with: {RUNS_HERE}")
    for block in blocks:
        result = subprocess.run(["bash", "-euo", "pipefail", "-c", KUBECTL + block.text], env=environment, cwd=folder, text=True,
                                check=False, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=servers.DEADLINE_S)
        if result.returncode != 0:
            sys.exit(f"{block.place}: exit code {result.returncode}\n{result.stdout}")
    return len(blocks)


if __name__ == "__main__":
    # Unwind, so that the servers are stopped.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    main()
