"""The conditions of the custom resources, with their reasons.

A reason is a plain string in the operator. So this module collects every CamelCase string of the controllers, and
text/conditions.yaml has to describe each one or list it under `other_words`. The file's statuses are not checked."""

import re
from typing import Any

import yaml
from checkout import ROOT, rust_sources
from markup import blocks, code, table
from wording import Wording

EVERY_KIND = "Every kind"
DECLARED = "Every kind but BrokerCluster"
OPERATOR = "operator/src/"
# The modules of the operator that each section describes. All others belong to EVERY_KIND.
MODULES = {
    "BrokerCluster": r"cluster|roller",
    DECLARED: r"declared|tenancy|plan\.rs",
    "Topic": r"(plan/)?topic",
    "Queue": r"(plan/)?queue",
    "Exchange": r"(plan/)?exchange",
    "ConsumerGroup": r"consumer_group|plan/(group|failure)",
    "User": r"(plan/)?user",
    "Schema": r"registry\.rs|(registry|plan)/schema",
    "EventContract": r"registry\.rs|(registry|plan)/contract",
    "Backup": r"action|(plan/)?backup",
    "Restore": r"action|(plan/)?restore",
    "Link": r"action|(plan/)?link",
}
# The head of the page describes these conditions.
SUMMARIES = {"Reconciling", "Stalled"}
WRITES_NO_STATUS = r"metrics|cluster/build"
WORD = r'"([A-Z][a-z][A-Za-z0-9]*)"'
CONSTANT = re.compile(rf"const (\w+): &str =\s*{WORD};")
COMMENT_EVENT_OR_LOG = re.compile(rf"^\s*//.*|(Note::(normal|warning)\(|\bstep =)\s*{WORD}", re.MULTILINE)


def sections(wording: Wording) -> dict[str, str]:
    for file in ROOT.glob("crds/yaml/*.yaml"):
        if (kind := yaml.safe_load(file.read_text(encoding="utf-8"))["spec"]["names"]["kind"]) not in MODULES:
            wording.complain(f"the kind {kind} has no section: add it here and in e2e/reference/conditions.py")
    words = words_by_section()
    described: dict[str, set[str]] = {}
    parts = []
    for section in (EVERY_KIND, *MODULES):
        parents = {EVERY_KIND: [], "BrokerCluster": [EVERY_KIND], DECLARED: [EVERY_KIND]}.get(section, [EVERY_KIND, DECLARED])
        inherited = {word for parent in parents for word in described[parent]}
        conditions = {title: wording.entry(section, title) for title in wording.sections.get(section, {})}
        others = set(conditions.pop("other_words", []))
        introduction = conditions.pop("introduction", "")
        warnings = conditions.pop("warnings", {})
        types = {name for title in conditions for name in re.split(", | and ", title)}
        reasons = {*warnings, *(reason for statuses in conditions.values() for _, reason, _ in entries(statuses))}
        described[section] = types | reasons
        for word in words[section] - described[section] - inherited - others - SUMMARIES:
            wording.complain(f"{section}: {word} has no description: add one, or list it under other_words")
        for word in ((types - inherited) | reasons | others) - words[section]:
            wording.complain(f"{section}: {word} matches nothing in the product: remove it")
        parts += [f"## {section}", introduction, *(condition(wording, section, *item) for item in conditions.items())]
        if warnings:
            rows = ([code(name), *explanation(wording, section, name, texts, needs_remedy=True)] for name, texts in warnings.items())
            parts += ["### Warnings", table(["Condition", "Meaning", "Remedy"], rows)]
    return {"kinds": blocks(*parts)}


def words_by_section() -> dict[str, set[str]]:
    sources = {file: text for file, text in rust_sources().items() if file.startswith((OPERATOR, "crds/src/"))}
    constants = {name: word for text in sources.values() for name, word in CONSTANT.findall(text)}
    words: dict[str, set[str]] = {section: set() for section in (EVERY_KIND, *MODULES)}
    for file, text in sources.items():
        module = file.removeprefix(OPERATOR)
        if file.startswith(OPERATOR) and not re.match(WRITES_NO_STATUS, module):
            for section in [name for name, pattern in MODULES.items() if re.match(pattern, module)] or [EVERY_KIND]:
                words[section] |= words_of(text, constants)
    return words


def words_of(source: str, constants: dict[str, str]) -> set[str]:
    """The CamelCase strings of `source`, and those of the constants that it names."""
    constants = constants | dict(CONSTANT.findall(source))
    source = COMMENT_EVENT_OR_LOG.sub("", source)
    return {*re.findall(WORD, source), *(constants[name] for name in re.findall(r"\b[A-Z_]+\b", source) if name in constants)}


def entries(statuses: dict[str, Any]) -> list[tuple[str, str, Any]]:
    return [(status, reason, texts) for status, reasons in statuses.items() if status != "meaning" for reason, texts in reasons.items()]


def condition(wording: Wording, section: str, title: str, statuses: dict[str, Any]) -> str:
    rows = ([code(reason), re.sub(r"[A-Z]\w+", r"`\g<0>`", status), *explanation(wording, section, reason, texts, "Stalled" in status)]
            for status, reason, texts in entries(statuses))
    return blocks(f"### {title}", statuses.get("meaning", ""), table(["Reason", "Status", "Meaning", "Remedy"], rows))


def explanation(wording: Wording, section: str, reason: str, texts: str | list[str] | None, needs_remedy: bool) -> list[str]:
    """The meaning and the remedy."""
    meaning, remedy, *_ = [*(texts if isinstance(texts, list) else [texts or ""]), "", ""]
    if not meaning or (needs_remedy and not remedy):
        wording.complain(f"{section}: {reason} has no {'remedy' if meaning else 'description'}: add one")
    return [meaning, remedy]
