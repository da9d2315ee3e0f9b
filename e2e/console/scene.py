"""Fills a cluster so that every page of the console has content."""

import json
import urllib.request
from typing import Any
from urllib.parse import quote, urlsplit

import pika
from clients import PAGES as ALL_PAGES
from clients import Tab
from lib.terminal import Terminal
from lib.wait import DEADLINE_S, until

# The other pages need an object store, a link or MQTT clients. test_backups.py, test_links.py and test_mqtt.py visit them.
PAGES = ALL_PAGES - {"backup-new", "backup-delete", "restore", "restore-job", "restore-finish", "link"}
PAGES -= {"retained-message", "retained-delete", "mqtt-session", "mqtt-session-delete"}


def poison(channel: Any, queue: str, count: int) -> None:
    for _ in range(count):
        delivery = until("a message", lambda: channel.basic_get(queue)[0])
        channel.basic_reject(delivery.delivery_tag, requeue=False)


def ready(cluster: Terminal, queue: str) -> int:
    return int(cluster.http("GET", f"v1/vhosts/%2F/queues/{quote(queue, safe='')}")["ready"])


def declare_with_dead_letters(channel: Any, queue: str, letters: str, parks: bool = False) -> None:
    arguments = {"x-queue-type": "quorum", "x-dead-letter-exchange": "", "x-dead-letter-routing-key": letters}
    channel.queue_declare(letters, durable=True)
    channel.queue_declare(queue, durable=True, arguments=arguments | ({"x-group-key": "customer", "x-max-parked": 100} if parks else {}))


def fill(cluster: Terminal, suffix: str = "") -> Any:
    """Every name, key, header and body that may hold any text ends in `suffix`. Returns a channel, which must stay open."""
    parameters = pika.URLParameters(cluster.amqp + "?heartbeat=0")
    parameters.client_properties = {"connection_name": f"mailer{suffix}", f"team{suffix}": f"shop{suffix}"}
    channel = pika.BlockingConnection(parameters).channel()
    channel.confirm_delivery()
    exchange, mail, billing, letters = (name + suffix for name in ("shop", "mail", "billing", "shop.failed"))
    channel.exchange_declare(exchange, "topic", durable=True)
    for queue, key in ((mail, "order.#"), (billing, f"*.paid{suffix}")):
        declare_with_dead_letters(channel, queue, letters, parks=queue == billing)
        channel.queue_bind(queue, exchange, key)
    for number in range(12):
        properties = pika.BasicProperties(app_id=f"shop{suffix}", headers={"customer": f"c-{number % 4}{suffix}", f"region{suffix}": f"eu{suffix}"})
        channel.basic_publish(exchange, f"order.paid{suffix}", json.dumps({"order": number, "note": f"gift{suffix}"}, ensure_ascii=False), properties)
    poison(channel, mail, 6)
    poison(channel, billing, 1)
    until("the dead letters", lambda: ready(cluster, letters) == 6)
    cluster.run("dlq", "replay", letters, "--limit", 1)
    channel.basic_qos(prefetch_count=2)
    channel.basic_consume(mail, lambda *_: None, consumer_tag=f"mailer{suffix}")
    cluster.run("amqpctl", "add_user", f"shop{suffix}", "secret")
    cluster.run("amqpctl", "set_permissions", f"shop{suffix}", "^shop", "^shop", ".*")
    cluster.run("amqpctl", "set_policy", f"bounded{suffix}", "^mail", '{"max-length": 100000}', "--apply-to", "queues")
    cluster.run("topic", "put", "payments")
    versions = [{"text": json.dumps({"type": "object", "title": f"payment {number}{suffix}"})} for number in (1, 2)]
    cluster.http("PUT", f"v1/schemas/{quote('payment' + ''.join(filter(str.isprintable, suffix)), safe='')}", {"format": "JSON", "versions": versions})
    make_effect_uncertain(cluster, "".join(filter(str.isprintable, suffix)))
    return channel


def make_effect_uncertain(cluster: Terminal, suffix: str) -> None:
    consumer = {"name": "payout", "accepts": [1], "external": True}
    cluster.http("PUT", "v1/contracts/payments", {"topics": ["payments"], "types": [f"paid{suffix}"], "optional": ["subject", "occurredAt"], "consumers": [consumer]})
    event = {"contractVersion": 1, "id": f"evt-7{suffix}", "source": "shop", "type": f"paid{suffix}", "data": {"schemaVersion": 1}}
    claim = json.dumps({"event": event, "token": "t", "leaseSeconds": 1}).encode()
    urllib.request.urlopen(urllib.request.Request(f"{cluster.registry}/ledger/v1/payout@1/claim", claim, {"Content-Type": "application/json"}), timeout=DEADLINE_S).close()
    until("the uncertain effect", lambda: cluster.http("GET", "v1/ledgers/payout@1")["uncertain"])


def crawl(tab: Tab, starts: list[str], visit: Any, variant: Any) -> None:
    """Follows links, and calls `visit(name)` on one page for each path and `variant(url)`. Every page must be reached."""
    pending, seen = [tab.base + start for start in starts], set()
    for url in pending:
        path = urlsplit(url).path.rsplit("/", 1)[1]
        if path not in PAGES or (path, variant(url)) in seen:
            continue
        seen.add((path, variant(url)))
        assert tab.page.goto(url).status == 200, f"{url}: {tab.text()}"
        pending += tab.page.eval_on_selector_all("a[href]", "links => links.map(link => new URL(link.getAttribute('href'), location).href)")
        visit("-".join(filter(None, [path or "overview", variant(url)])))
    assert {path for path, _ in seen} == PAGES
