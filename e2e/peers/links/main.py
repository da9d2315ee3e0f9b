"""Measures the goals of links, shovels and the standby, and prints a Markdown table.

Each figure also goes to standard error as soon as it is measured. A row that fails keeps its figures, the other rows go on,
and the exit status is 1."""

import argparse
import sys

import cut_over
import link_lag
import mirror_speed
import options
import shovel_speed
import standby_lag
import without_links
from report import parse, report

# The store of the standby runs until the end, so that row is the last.
ROWS = {
    "unused": without_links.row,
    "mirror": mirror_speed.row,
    "shovel": shovel_speed.row,
    "lag": link_lag.row,
    "cut-over": cut_over.row,
    "standby": standby_lag.row,
}
SIZES = {
    "rounds": (3, "unused, mirror, shovel: samples for each side"),
    "backlog-mb": (400, "mirror: the size of the topic; unused: a sample produces as much"),
    "messages": (60_000, "unused, shovel: the messages of a sample"),
    "partitions": (5000, "lag: partitions of the topic"),
    "record-rate": (2000, "lag, standby: records a second"),
    "message-rate": (500, "standby: messages a second"),
    "watch-s": (20, "lag, standby: the time in which the lag is watched"),
    "brokers": (3, "standby: brokers of each cluster"),
    "row-limit-s": (240, "a row fails after this time"),
}


def main() -> int:
    parser = argparse.ArgumentParser(prog="links", description=__doc__)
    parser.add_argument("--older", type=options.program, metavar="BINARY", help="unused: a build from before links; without one the row is skipped")
    parser.add_argument("--short-move", action="store_true", help="cut-over: 10,000 flights and one broker, in place of all flights and three")
    given = parse(parser, list(ROWS), SIZES)
    return int(report(given, SIZES, lambda name: ROWS[name](given)))


sys.exit(main())
