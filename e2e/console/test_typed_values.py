"""A typed value is obeyed or refused, in every form and with every choice. No script of the page takes part."""

import itertools
import json
import re
from urllib.parse import parse_qs, urlencode, urlsplit

import pytest
import scene
from clients import PAGES, ROOT, Session
from confluent_kafka import Consumer, TopicPartition
from lib.wait import until
from markup import Markup

NO_EFFECT = "would have no effect"
FRESH = object()
# The values without which a form is refused for another field.
NEEDED = {
    "topic-new": {"name": FRESH},
    "queue-new": {"name": FRESH},
    "exchange-new": {"name": FRESH},
    "policy": {"name": FRESH, "pattern": "^none$", "definition": "max-length=1"},
    "user-edit": {"name": FRESH, "password": "secret", "tags": "management"},
    "backup-new": {"backup": FRESH},
    "bind": {"destination": "spare"},
    "publish": {"key": "order.new", "body": "{}"},
    "restore": {"name": "read", "as": "again"},
    "ledger": {"source": "shop", "id": "evt-7"},
    "route": {"name": "shop"},
}
# The crawl follows the first link to each page, so these come first.
STARTS = ["queue?name=spare", "exchange?name=shop", "topic?name=read", "user?name=shop", "", "search", "route", "restore", "backup-new"]
STARTS += ["group-reset?name=readers&to=list", "group-reset?name=readers&to=earliest", "topics", "queues", "exchanges", "groups", "map", "messages"]
STARTS += ["letters?kind=topic&name=audit.dlq", "replay?kind=topic&name=audit.dlq"]
STARTS += ["dead-letters", "schemas", "connections", "users", "policies", "definitions", "brokers", "backups", "links", "retained", "mqtt-sessions"]
numbers = itertools.count()


@pytest.fixture(scope="module")
def cluster(start, tmp_path_factory):
    store = {"objectStore": {"url": f"file://{tmp_path_factory.mktemp('store')}"}, "backup": {"interval": "1s"}}
    spec = {"replicas": 1, "storage": {"size": "2Gi"}, "config": {"millrace.backup.hold.ms": 250}} | store
    own = {"clusterRef": {"name": "main"}}
    resources = [("BrokerCluster", "main", spec), ("Topic", "events", own), ("ConsumerGroup", "audit", own | {"topics": ["events"], "deadLetter": {}})]
    manifests = (json.dumps({"apiVersion": "millrace.dev/v1", "kind": kind, "metadata": {"name": name}, "spec": spec}) for kind, name, spec in resources)
    cluster = start(1, manifests="\n---\n".join(manifests))
    channel = scene.fill(cluster)
    channel.queue_declare("spare", durable=True)
    channel.queue_bind("spare", "shop", "#")
    cluster.run("vhost", "put", "second")
    cluster.run("amqpctl", "set_permissions", "-p", "second", "guest", ".*", ".*", ".*")
    cluster.run("topic", "put", "read")
    cluster.http("PUT", "v1/schemas/read-value", {"format": "JSON", "versions": [{"text": "{}"}]})
    cluster.run("topic", "produce", "read", stdin="x\n" * 10)
    with Consumer({"bootstrap.servers": cluster.kafka, "group.id": "readers"}) as consumer:
        consumer.commit(offsets=[TopicPartition("read", 0, 8)], asynchronous=False)
    now_ms = cluster.http("GET", "v1/backup")["now_ms"]
    until("a point", lambda: (cluster.http("GET", "v1/backup")["newest_whole"] or {}).get("time_ms", 0) > now_ms)
    yield cluster
    channel.connection.close()


@pytest.fixture(scope="module")
def session(cluster):
    session = Session(cluster).log_in()
    until("the group", lambda: "readers" in session.request("groups").text)
    return session


def forms(session):
    """Each form with a text field that links lead to, as its page, its address and itself."""
    pending, visited, found = list(STARTS), set(), {}
    for address in pending:
        page, query = urlsplit(address).path, parse_qs(urlsplit(address).query)
        variant = (page, *query.get("kind", []), *query.get("to", []), *sorted(query.keys() & {"name", "drop", "move", "tail"}))
        if page not in PAGES or variant in visited:
            continue
        visited.add(variant)
        markup = Markup(session.request(address).html)
        pending += markup.links
        for form in markup.forms:
            if form.typed:
                found[(*variant, form.is_post)] = (page, address, form)
    return list(found.values())


def send(session, page, address, form, changed):
    """Returns the last answer, as a browser would show it."""
    needed = {name: f"new{next(numbers)}" if value is FRESH else value for name, value in NEEDED.get(page, {}).items() if name in form.typed}
    values = form.values | needed | changed
    answer = session.request(address, values) if form.is_post else session.request(f"{page}?{urlencode(values)}")
    while answer.status == 303:
        answer = session.request(answer.headers["Location"])
    return answer


def is_stored(cluster, session, marker):
    pages = ["definitions-export", "backups"]
    texts = itertools.chain((session.request(page).text for page in pages), [cluster.run("queue", "browse", "spare", "-o", "json").stdout])
    topics = [topic["name"] for topic in cluster.http("GET", "v1/topics") if not topic["name"].startswith(("new", "__"))]
    searches = (json.dumps(cluster.http("POST", f"v1/topics/{topic}/search", {})) for topic in topics)
    return any(marker in text for text in itertools.chain(texts, searches))


def outcome(cluster, session, page, address, form, name, choice):
    """`used` if the value had an effect or was judged, `refused` for another refusal, and else `dropped`."""
    marker = f"zq{next(numbers)}q"
    is_pair = "=" in form.typed[name] or name == "headers"
    answer = send(session, page, address, form, choice | {name: f"{marker}={marker}" if is_pair else marker})
    markup = Markup(answer.html)
    if answer.status >= 400:
        is_judged = name in markup.errors or marker in markup.results + str(markup.errors)
        return "used" if is_judged and NO_EFFECT not in answer.text else "refused"
    if name == "password":
        user = re.findall(r"<h1>\s*([^\s<]+)", answer.html)[0]
        is_obeyed = Session(cluster).request("login", {"user": user, "password": marker}).status == 303
    elif page == "effect":
        is_obeyed = until("the note in the journal", lambda: is_stored(cluster, session, marker))
    elif form.is_post:
        is_obeyed = marker in markup.results or is_stored(cluster, session, marker)
    else:
        without = Markup(send(session, page, address, form, choice).html)
        is_obeyed = marker in markup.results or re.sub(r"[\d.,]", "", markup.results) != re.sub(r"[\d.,]", "", without.results)
    return "used" if is_obeyed else "dropped"


def test_every_text_field_is_obeyed_or_refused_with_every_choice(cluster, session):
    faults, probed = [], set()
    for page, address, form in forms(session):
        others = [{name: value} for name, values in form.choices.items() for value in values if value != form.values.get(name)]
        for name in form.typed:
            outcomes = [(outcome(cluster, session, page, address, form, name, choice), choice) for choice in [{}, *others]]
            faults += [f"{address} drops {name} with {choice}" for result, choice in outcomes if result == "dropped"]
            if all(result != "used" for result, _ in outcomes):
                faults.append(f"{address} uses {name} with no choice, or NEEDED lacks a value")
            probed.add(name)
    assert not faults, "\n".join(faults)
    source = "".join(path.read_text() for path in (ROOT / "broker/front/console/src/page").rglob("*.rs"))
    assert set(re.findall(r'Field::(?:text|area|document|password)\(\s*"([\w-]+)"', source)) <= probed


def committed(cluster):
    with Consumer({"bootstrap.servers": cluster.kafka, "group.id": "readers"}) as consumer:
        return consumer.committed([TopicPartition("read", 0)])[0].offset


def test_a_reset_with_a_time_and_another_target_has_no_plan_and_cannot_be_confirmed(cluster, session):
    for ignored in ("to=earliest&at=5m", "to=latest&list=read,0,1", "to=undo&topic=read"):
        address, name = f"group-reset?name=readers&{ignored}", re.findall(r"&(\w+)=", ignored)[0]
        shown = session.request(address)
        assert (shown.status, list(Markup(shown.html).errors), "Reset the offsets" in shown.text) == (400, [name], False)
        assert session.request(address, {"confirm": "readers"}).status == 400
    assert committed(cluster) == 8
    assert session.request("group-reset?name=readers&topic=read&partitions=0").status == 200
    assert session.request("group-reset?name=readers&to=shift&at=-5", {"confirm": "readers"}).status == 303
    assert committed(cluster) == 3


def test_a_choice_without_effect_is_refused(session):
    for address, form, name in (
        ("queue-new", {"vhost": "/", "name": "both", "type": "stream", "arguments": "x-queue-type=classic"}, "type"),
        ("restore?kind=topic&vhost=second&name=read&as=again", None, "vhost"),
        ("restore?kind=topic&name=read", None, "as"),
        ("messages?kind=topic&name=read&tail=1&from=first", None, "from"),
    ):
        answer = session.request(address, form)
        assert answer.status == 400 and list(Markup(answer.html).errors) == [name], address


def test_a_permission_is_removed_with_the_patterns_that_its_form_has_offered(cluster, session):
    cluster.run("amqpctl", "add_user", "leaver", "secret")
    cluster.run("amqpctl", "set_permissions", "leaver", "^a", "^b", "^c")
    (form,) = Markup(session.request("permission?name=leaver").html).forms
    assert session.request("permission?name=leaver", form.values | {"revoke": "1"}).status == 303
    assert "leaver" not in cluster.run("amqpctl", "list_permissions").stdout
