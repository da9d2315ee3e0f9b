"""Tests the operator's dashboard against the Prometheus of the scenario `watched`. The rendered chart is on standard input."""

import sys

import queries
import servers
from alerts import catalogue


def main() -> None:
    board = queries.installed(sys.stdin.read())[queries.OPERATOR]
    expected = queries.expectations()[queries.OPERATOR]
    metrics = catalogue.operator_metrics(catalogue.ROOT)
    servers.await_none(lambda: [*queries.problems(board, expected), *queries.absent(metrics), *servers.failing_rules()])
    print(f"{queries.count([board])} queries of the operator's dashboard and {len(metrics)} metrics have data")


if __name__ == "__main__":
    main()
