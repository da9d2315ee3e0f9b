"""The checks fail on a copy of the tree with one fault."""

import shutil

import cases
import catalogue
import completeness
import main
import pytest

RULES = "charts/millrace/rules/queues.yaml"
CASES = "e2e/monitoring/alerts/cases/queues.yaml"
COPIED = ("charts/millrace/rules", "charts/millrace/dashboards", "docs", "e2e/monitoring/alerts/cases", "e2e/reference/text")


def changed(root, path, old, new):
    for folder in COPIED:
        shutil.copytree(catalogue.ROOT / folder, root / folder)
    text = (root / path).read_text()
    assert old in text
    (root / path).write_text(text.replace(old, new, 1))


@pytest.mark.parametrize(("path", "old", "new", "problem"), [
    (RULES, "severity: warning", "severity: high", "its severity is neither"),
    (RULES, "summary:", "title:", "it lacks the annotation summary"),
    (RULES, "/d/millrace-queue", "/d/millrace-queues", "it names no dashboard"),
    (RULES, "docs/runbooks/queue-backlog.md", "absent.md", "its runbook absent.md does not exist"),
    (RULES, "millrace_queue_consumers", "millrace_queue_readers", "nothing exports millrace_queue_readers"),
    (RULES, "$labels.queue", "$labels.pod", "an annotation uses the label pod"),
    (CASES, "  recovers:", "  ends:", "it lacks the case 'recovers'"),
    (CASES, "  pod replaced:", "  pod replaced: { 'millrace_queue_ready{}': 1x9 }\n  other:", "the case 'pod replaced' needs"),
    ("docs/runbooks/queue-backlog.md", "## Remedy", "## Fix", "docs/runbooks/queue-backlog.md lacks the heading ## Remedy"),
    ("docs/monitoring.md", "queue-backlog.md) | warning", "queue-backlog.md) | critical", "docs/monitoring.md lacks the row"),
    (completeness.INDEX, "(queue-backlog.md)", "(queue-unacked.md)", f"{completeness.INDEX} needs exactly one line"),
])
def test_an_incomplete_alert_is_named(tmp_path, path, old, new, problem):
    changed(tmp_path, path, old, new)
    assert any(found.startswith(f"MillraceQueueBacklog: {problem}") for found in completeness.problems(tmp_path))


def test_a_rule_that_forgets_its_wait_at_a_change_of_leader_fails(tmp_path):
    changed(tmp_path, RULES, "[2m:15s]", "[1s:15s]")
    alert = next(alert for alert in catalogue.alerts(tmp_path) if alert.name == "MillraceQueueBacklog")
    assert "leader moves.yaml\n  FAILED" in main.failures(alert, cases.read(tmp_path))
