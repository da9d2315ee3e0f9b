"""The routes and the error codes of the admin API."""

import re

import routes
from markup import blocks, code, table
from routes import Route
from wording import Wording

# A route is listed under the first title whose pattern matches the start of its path.
TITLES = {
    "Probes and metrics": r"/(?!v1/)",
    "Cluster": r"/v1/(cluster|changes|configs|connections|features|figures|health|history|listeners|log-dirs|recovery|security)",
    "Restarts": r"/v1/(pre-stop|restart-permit|brokers/.*/(drain|verdict))",
    "Rebalancing and scaling": r"/v1/(brokers|cordon|rebalance|shards)",
    "Topics and partitions": r"/v1/(topics|partitions)",
    "Groups": r"/v1/(groups|parked)",
    "Transactions": r"/v1/transactions",
    "Queues": r"/v1/vhosts/.*/queues",
    "MQTT": r"/v1/vhosts/.*/mqtt",
    "Virtual hosts and exchanges": r"/v1/vhosts",
    "Dead letters": r"/v1/dead-letters",
    "Schemas, contracts and ledgers": r"/v1/(schemas|contracts|ledgers)",
    "Users, ACLs and quotas": r"/v1/(users|access|acls|quotas)",
    "Links": r"/v1/links",
    "Ownership": r"/v1/(owners|applied)",
    "Other routes": r"",
}


def sections(wording: Wording) -> dict[str, str]:
    rows: dict[str, list[list[str]]] = {title: [] for title in TITLES}
    for route in routes.routes():
        title = next(title for title, pattern in TITLES.items() if re.match(pattern, route.path))
        role = "none" if route.role == "Public" else code(route.role.lower())
        rows[title].append([code(f"{route.method} {route.path}"), role, describe(wording, route), bodies(route)])
    header = ["Method and path", "Role", "Purpose", "JSON"]
    errors = sorted([status, code(name), wording.describe(name)] for name, status in routes.error_codes().items())
    return {
        "errors": table(["Status", "Code", "Meaning"], errors),
        "routes": blocks(*(blocks(f"## {title}", table(header, listed)) for title, listed in rows.items() if listed)),
    }


def describe(wording: Wording, route: Route) -> str:
    """A description writes each query parameter as `?name`."""
    name = f"{route.method} {route.path}"
    text = wording.describe(name)
    named = set(re.findall(r"`\?(\w+)", text))
    for parameter in set(route.query) - named:
        wording.complain(f"{name} does not describe its parameter `?{parameter}`: add it")
    for parameter in named - set(route.query):
        wording.complain(f"{name} has no parameter `?{parameter}`: remove it")
    return text


def bodies(route: Route) -> str:
    return " ".join(f"{verb} {shown(body)}." for verb, body in (("Takes", route.request), ("Returns", route.response)) if body)


def shown(rust: str) -> str:
    outer, _, inner = rust.removesuffix(">").partition("<")
    if inner:
        return {"Vec": "a list of {}", "Option": "{} or `null`", "Put": "the outcome and {}"}[outer].format(shown(inner))
    file = routes.file_of_type(outer)
    return f"[`{outer}`](../../{file})" if file else {"String": "names", "bool": "a boolean"}[outer]
