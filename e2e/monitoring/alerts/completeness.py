"""Finds what an alert lacks: a severity, an annotation, a runbook, a case, or a metric that something exports."""

import itertools
import re
from collections.abc import Callable, Iterator
from pathlib import Path

import cases
import catalogue
from cases import Case, Series
from catalogue import METRIC, Alert

ANNOTATIONS = ("summary", "description", "runbook", "dashboard")
SECTIONS = ("## Meaning", "## Check", "## Remedy")
INDEX = "docs/runbooks/README.md"


def problems(root: Path) -> Iterator[str]:
    alerts, all_cases = catalogue.alerts(root), cases.read(root)
    exported = catalogue.broker_metrics(root) | catalogue.operator_metrics(root)
    for alert in alerts:
        own = [case for case in all_cases if case.alert == alert.name]
        found = [*rule_problems(alert, root, exported), *runbook_problems(alert, root), *case_problems(alert, own, exported)]
        yield from (f"{alert.name}: {problem}" for problem in found)
    for name in {case.alert for case in all_cases} - {alert.name for alert in alerts}:
        yield f"{name}: it has cases, but no rule"
    named = {root / alert.annotations.get("runbook", "") for alert in alerts}
    for page in set(root.glob("docs/runbooks/*.md")) - named - {root / INDEX}:
        yield f"no alert names the runbook {page.relative_to(root)}"


def rule_problems(alert: Alert, root: Path, exported: set[str]) -> Iterator[str]:
    if alert.labels.get("severity") not in ("warning", "critical"):
        yield "its severity is neither warning nor critical"
    for name in ANNOTATIONS:
        if not alert.annotations.get(name):
            yield f"it lacks the annotation {name}"
    board = re.match(r"/d/millrace-(\w+)(\?|$)", alert.annotations.get("dashboard", ""))
    if not board or not (root / f"charts/millrace/dashboards/{board[1]}.json").is_file():
        yield "it names no dashboard of the chart"
    for metric in set(METRIC.findall(alert.expression)) - exported:
        yield f"nothing exports {metric}"


def runbook_problems(alert: Alert, root: Path) -> Iterator[str]:
    path = alert.annotations.get("runbook", "")
    if not (root / path).is_file():
        yield f"its runbook {path} does not exist"
        return
    lines = (root / path).read_text().splitlines()
    for heading in (f"# {alert.name}", *SECTIONS):
        if heading not in lines:
            yield f"{path} lacks the heading {heading}"
    row = f"| [`{alert.name}`]({path.removeprefix('docs/')}) | {alert.labels.get('severity')} |"
    if row not in (root / "docs/monitoring.md").read_text():
        yield f"docs/monitoring.md lacks the row {row}"
    entry = f"- [{alert.name}]({Path(path).name}): "
    if sum(line.startswith(entry) for line in (root / INDEX).read_text().splitlines()) != 1:
        yield f"{INDEX} needs exactly one line that starts with {entry}"


def case_problems(alert: Alert, own: list[Case], exported: set[str]) -> Iterator[str]:
    for name, (shape, has_shape) in REQUIRED.items():
        case = next((case for case in own if case.name == name), None)
        if case is None:
            yield f"it lacks the case '{name}'"
        elif not has_shape(case):
            yield f"the case '{name}' needs {shape}"
    read = {*METRIC.findall(alert.expression), "up"}
    for metric in {series.metric for case in own for series in case.series} - read:
        yield f"a case has {metric}, which the rule does not read"
    for metric in (read & exported) - {series.metric for case in own for series in case.series}:
        yield f"no case has {metric}"
    used = set(re.findall(r"\$labels\.(\w+)", " ".join(alert.annotations.values())))
    for label in used - set(own[0].labels if own else used):
        yield f"an annotation uses the label {label}, which the alert does not have"


def has_pair(case: Case, same_pod: bool) -> bool:
    """Whether two targets report one metric: two pods, or two instances of one pod."""

    def is_pair(one: Series, other: Series) -> bool:
        pods_agree = one.labels["pod"] == other.labels["pod"]
        return one.metric == other.metric and pods_agree == same_pod and one.labels["instance"] != other.labels["instance"]

    return any(is_pair(*pair) for pair in itertools.combinations(case.series, 2))


# A case with the right name must also be about what its name says.
REQUIRED: dict[str, tuple[str, Callable[[Case], bool]]] = {
    "fires": ("minutes in which the alert fires", lambda case: bool(case.firing)),
    "quiet": ("an alert that never fires", lambda case: not case.firing),
    "recovers": ("an alert that fires and then ends", lambda case: bool(case.firing) and case.firing[-1] < case.last_minute),
    "leader moves": ("one metric from two pods", lambda case: has_pair(case, same_pod=False)),
    "pod replaced": ("one metric from two instances of a pod", lambda case: has_pair(case, same_pod=True)),
}
