"""Judges the brokers' reports of their health by what the clients saw.

A subject is a partition or a queue. A report may lag, and a client needs time to find a new leader. So only a disagreement
that lasts for the whole grace counts. A broker that says that it is cut off claims nothing."""

import collections
from collections.abc import Iterator, Mapping
from typing import Any

UP, DOWN = "up", "down"
# A longer time without a report ends a disagreement.
REPORT_GAP_S = 5


def claims(cluster: Mapping[str, Any], health: Mapping[str, Any], partitions: list[str], queues: list[str]) -> dict[str, dict[str, str]]:
    """The state of each subject, by the route that claims it. A list that is cut short says nothing of the subjects that it omits."""
    if cluster.get("cut_off"):
        return {"health": {}, "cluster": {}}
    by_health: dict[str, str] = {}
    for subjects, lists in ((partitions, [health["offline"], health["under_min_isr"]]), (queues, [health["queues_unavailable"]])):
        named = {one.get("name") or f"{one['topic']}-{one['partition']}" for of in lists for one in of["first"]}
        is_complete = all(of["count"] == len(of["first"]) for of in lists)
        by_health |= {subject: DOWN if subject in named else UP for subject in subjects if subject in named or is_complete}
    if health.get("disks_full", {}).get("count"):
        # The route has named a cause for which any write may be refused.
        return {"health": {subject: state for subject, state in by_health.items() if state == DOWN}, "cluster": {}}
    counts = cluster["partitions"]
    is_sound = cluster["controller"] is not None and not counts["offline"] and not counts["under_min_isr"]
    return {"health": by_health, "cluster": dict.fromkeys(partitions if is_sound else [], UP)}


class Agreement:
    def __init__(self, grace_s: float) -> None:
        self.grace_s = grace_s
        self.served_at: dict[str, float] = collections.defaultdict(float)
        # The start of the present series of acknowledgements of each subject.
        self.serving_since: dict[str, float] = collections.defaultdict(float)
        # By broker and route: the time of the last report, and each subject's claim with its start.
        self.reports: dict[tuple[str, str], tuple[float, dict[str, tuple[str, float]]]] = {}
        self.suspensions, self.resumed_at = 0, 0.0
        self.found: dict[tuple[str, str, str, str], str] = {}

    def served(self, at: float, subjects: list[str]) -> None:
        for subject in subjects:
            if at - self.served_at[subject] > REPORT_GAP_S:
                self.serving_since[subject] = at
            self.served_at[subject] = at

    def suspend(self) -> None:
        """Clients are refused or slowed for a cause that the two routes do not cover."""
        self.suspensions += 1

    def resume(self, at: float) -> None:
        self.suspensions, self.resumed_at = self.suspensions - 1, at

    def reported(self, at: float, broker: str, route: str, states: Mapping[str, str]) -> None:
        last_at, before = self.reports.get((broker, route), (at, {}))
        lasting = before if at - last_at <= REPORT_GAP_S else {}
        now = {subject: lasting[subject] if lasting.get(subject, ("",))[0] == state else (state, at) for subject, state in states.items()}
        self.reports[broker, route] = at, now
        for subject, (state, since) in now.items():
            if state == UP:
                rule = "a broker reported as healthy what served no client"
                disagreed_s = 0 if self.suspensions else at - max(since, self.served_at[subject], self.resumed_at)
            else:
                rule = "a broker reported as unavailable what served clients"
                disagreed_s = self.served_at[subject] - max(since, self.serving_since[subject])
            if disagreed_s > self.grace_s:
                self.found[rule, broker, route, subject] = f"{subject} in /v1/{route} of broker {broker}, for {disagreed_s:.0f} s until {at:.0f}"

    def wrong(self) -> Iterator[tuple[str, str]]:
        return ((rule, place) for (rule, *_), place in self.found.items())
