"""Each entrance is open with exactly the rights of its effects, and closed to a user who has all rights but one of them."""

import base64
import contextlib
import functools
import http.client
import itertools
import json
import os
import re
import tempfile
import unittest
import urllib.parse
from pathlib import Path

import pika
import plugin_entrances
from cases import PROMPT
from confluent_kafka import Consumer, KafkaException, TopicPartition
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewPartitions, NewTopic
from entrances import BY_TAG, ROWS, WITHOUT_EFFECT
from lib.api import Refused
from lib.clients import event, send
from lib.cluster import Single
from lib.servers.provider import Provider
from lib.wait import until
from plugin_entrances import NARROW
from talks import ALL_LISTENERS, Amqp10, Mqtt, Stomp

SOURCE = Path(__file__).parents[3] / "broker"
LOGIN = {"Authorization": "Basic " + base64.b64encode(b"ann:secret").decode()}
AUTHORIZER = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}
ACTIONS = ("configure", "write", "read")
DENIED = r"^\(40[134]|AUTHORIZATION_FAILED|ACCESS_REFUSED|NOT_AUTHORIZED|amqp:unauthorized-access|Virtual host .* access denied"
# The kinds of rights that are no ACLs.
RABBITMQ = ("amqp", "key", "vhost")
CLIENTS = {"mqtt": Mqtt, "amqp10": Amqp10, "stomp": Stomp}
_scenes = itertools.count()
_folder = tempfile.TemporaryDirectory()


@functools.cache
def provider():
    return Provider(Path(_folder.name))


def plugin_broker(has_acls):
    settings = PROMPT | provider().settings | {"millrace.amqp.address.v1": "true", "millrace.mqtt.state.topic.partitions": 1}
    return Single(settings | (AUTHORIZER if has_acls else {}), listeners=ALL_LISTENERS)


def sources(folder):
    return list(sources_by_path(folder).values())


def sources_by_path(folder):
    files = (path for path in (SOURCE / folder).rglob("*.rs") if not re.search("test|simulation", str(path.relative_to(SOURCE))))
    return {path.relative_to(SOURCE): path.read_text().split("#[cfg(test)]\nmod tests {")[0] for path in files}


def routes(front):
    for text in sources(f"front/{front}/src"):
        for path, handlers in re.findall(r'\.route\(\s*"([^"]+)"(.*?)(?=\.route\(|\n}|;\n)', text, re.DOTALL):
            # Handlers that come from a variable are taken to change something.
            for method in re.findall(r"\b(get|put|post|delete|patch)\(", handlers) or ["put"]:
                yield f"{method.upper()} {'/policies' if path.startswith('/{vhost}') else ''}{path}"


def found(pattern, *paths):
    """The matches in some files and folders. A pattern that finds nothing is out of date."""
    texts = [text for path in paths for text in ([(SOURCE / path).read_text()] if path.endswith(".rs") else sources(path))]
    matches = [match for text in texts for match in re.findall(pattern, text, re.DOTALL)]
    assert matches, f"{pattern} is not in {paths}"
    return matches


def variants(enum, path):
    (body,) = found(rf"enum {enum}\b[^{{]*{{(.*?)\n}}", path)
    return [f"{enum}::{name}" for name in re.findall(r"^    ([A-Z]\w*)", body, re.MULTILINE)]


def path_of(segments):
    """`"queues", queue` in a pattern of Rust is /queues/*."""
    return "".join("/" + (segment.strip('"') if '"' in segment else "*") for segment in segments.split(", "))


def plugin_entrances_in_source():
    address, management, destination = "amqp10-wire/src/address.rs", "front/amqp10/src/management.rs", "stomp-wire/src/destination.rs"
    constants = dict(found(r'const (\w+): &str = "([^"]*)"', management))
    return {
        "mqtt": found(r"const (\w+): u8 = 0x.0;", "mqtt-wire/src/header.rs") + variants("Source", "front/mqtt/src/subscriptions.rs"),
        "amqp10": [
            *found(r'"amqp:([a-z-]+):list"', "amqp10-wire/src/performative.rs", "amqp10-wire/src/sasl.rs"),
            *variants("Address", address) + variants("Legacy", address),
            *variants("Node", "front/amqp10/src/terminus.rs") + variants("Target", "front/amqp10/src/link.rs"),
            *map(path_of, found(r'\n +\["", ([^\]]+)]', address)),
            *(f"{method} {path_of(segments)}" for method, segments in found(r'\("([A-Z]+)", \["", ([^\]]+)]', management)),
            *(f"{method} {constants[name]}" for method, name in found(r'\("([A-Z]+)", ([A-Z][A-Z_]+)\b', management)),
        ],
        "stomp": [
            *found(r'b"([A-Z]+)" =>', "stomp-wire/src/frame.rs"),
            *variants("Destination", destination),
            *found(r'(?:rest_after\(|PREFIX: &str = )"(/[a-z/-]*[a-z])', destination),
            *found(r'\.(?:header|flag)\("([a-z-]+)"\)', "front/stomp/src"),
            *found(r'"(x-[a-z-]+)"', "front/stomp/src/subscription.rs"),
        ],
    }


class Scene:
    """Fresh objects, and a user `ann` whose rights the anonymous user of Kafka and the registry shares."""

    def __init__(self, broker, has_acls):
        self.broker, self.has_acls, number = broker, has_acls, next(_scenes)
        self.names = {letter: f"{letter.lower()}{number}" for letter in "TUGQRFSXYLN"}
        self.names |= {"D": f"d{number}.dlq", "K": f"ledger.l{number}.1"}
        t, u, g, q, r, f, s, x, y, ledger, _, d, _ = self.names.values()
        self.names |= {"M": f"m{number}", "C": f"c{number}"}
        self.grant(None)
        for topic in t, u, d:
            broker.topic(topic)
        broker.admin("POST", f"topics/{t}/records", {"records": [{"body": {"text": "x"}}]})
        channel = broker.channel(credentials=pika.PlainCredentials("ann", "secret"))
        for name, arguments in {q: {}, r: {"x-queue-type": "quorum", "x-group-key": "k", "x-max-parked": 9}, s: {"x-queue-type": "stream"}}.items():
            channel.queue_declare(name, durable=True, arguments=arguments)
        channel.queue_declare(f, durable=True, arguments={"x-queue-type": "quorum", "x-source-topic": t, "x-source-offset": "first"})
        for name in x, y:
            channel.exchange_declare(name, durable=True)
        channel.queue_bind(q, x, "k")
        channel.connection.close()

    def bind_to_topics(self):
        for queue, key in "QM", "QS", "SS":
            self.management("POST", f"/api/bindings/%2F/e/amq.topic/q/{self.names[queue]}", {"routing_key": self.names[key]})

    def prepare(self, row):
        """Makes the objects that only some rows use."""
        broker, names, text = self.broker, self.names, repr(row.request)
        if row.door in CLIENTS:
            self.bind_to_topics()
        if row in plugin_entrances.MQTT_PAGES:
            with contextlib.closing(Mqtt(broker)) as client:
                client.log_in(names["C"], session_expiry=300).subscribe("jobs").publish(names["M"], retain=True)
        if "{A}" in text:
            names["A"] = provider().token("ann")
        if any(kind == "group" for kind, *_ in row.needs):
            self.kafka("commit")
        if "'share'" in text:
            broker.admin("PUT", f"groups/{names['N']}/start-offsets", [{"topic": names["T"], "partition": 0, "offset": 0}])
        if row.door == "registry" or "{T}-value" in text:
            broker.schema(f"{names['T']}-value", f'{{"title": "{names["T"]}"}}')
            version = broker.http("REGISTRY", "GET", f"/subjects/{names['T']}-value/versions/1")
            names |= {"I": str(version["id"]), "J": version["guid"]}
        if "{L}" in text:
            broker.admin("PUT", f"contracts/{names['L']}", {"consumers": [{"name": names["L"], "accepts": [1], "external": True}]})
            for event_id, seconds in ("held", 600), ("lost", 1):
                broker.http("REGISTRY", "POST", f"/ledger/v1/{names['L']}@1/claim", {"event": json.loads(event(event_id)), "token": "t", "leaseSeconds": seconds})
            until("an uncertain effect", lambda: "resolve" not in text or broker.admin("GET", f"ledgers/{names['L']}@1")["uncertain"])
        if "{B}" in text:
            names["B"] = re.search(r"binding=([^&\"]+)", self.console(f"exchange?name={names['X']}"))[1]
        if "id=first" in text:
            broker.admin("PUT", f"dead-letters/{names['D']}/jobs/first", {"action": "drop"})

    def grant(self, rights, denied=None):
        """`None` stands for all rights."""

        def acl(kind, operation, name, is_deny=False):
            return {"resource": kind.removeprefix("own "), "name": self.names.get(name, name), "operation": operation, "is_deny": is_deny}

        def pattern(name):
            name = self.names.get(name) or self.named(name)
            return re.escape(name.removesuffix("...")) + (".*" if name.endswith("...") else "")

        def patterns(of_keys):
            """Any one permission is given as `read`, and denied as all three."""
            listed = {action: [] for action in ACTIONS}
            for kind, operation, name in [denied] if denied else rights or []:
                if kind == "key" if of_keys else kind == "amqp" or not (self.has_acls or kind in RABBITMQ):
                    for action in (ACTIONS if denied else ["read"]) if operation == "any" else [operation if operation in ACTIONS else "configure"]:
                        listed[action].append(pattern(name))
            if rights is None:
                return {action: f"^(?!{names[0]}$)" if names else ".*" for action, names in listed.items()}
            return {action: "^({})$".format("|".join(names)) for action, names in listed.items()}

        if rights is None:
            acls = [acl("topic", "all", "*"), acl("group", "all", "*"), acl("cluster", "alter_configs", "kafka-cluster")]
            acls += [acl(*denied, is_deny=True)] if denied and denied[0] not in RABBITMQ else []
        else:
            # A page shows an object before its form changes it.
            seen = [acl(kind, operation, "*") for kind in ("topic", "group") for operation in ("describe", "describe_configs")]
            acls = seen + [acl(*right) for right in rights if right[0] not in RABBITMQ]
        acls = acls if self.has_acls else []
        grants, keys = {"tags": ["management"], "acls": acls}, patterns(True)
        if not denied or denied[0] != "vhost":
            grants["permissions"] = {"/": patterns(False)}
            grants["topic_permissions"] = [{"vhost": "/", "exchange": "amq.topic", "write": keys["write"], "read": keys["read"]}]
        self.broker.admin("PUT", "users/ann", {"password": "secret", "grants": grants})
        self.broker.admin("PUT", "users/ANONYMOUS", {"grants": {"acls": acls}})

    def named(self, value):
        if isinstance(value, str):
            return re.sub(r"\{([A-Z])}", lambda letter: self.names[letter[1]], value)
        if isinstance(value, dict):
            return {key: self.named(inner) for key, inner in value.items()}
        return tuple(map(self.named, value)) if isinstance(value, tuple) else value

    def kafka(self, verb):
        broker, topic, group = self.broker, self.names["T"], self.names["G"]
        admin, place = AdminClient(broker.kafka), [TopicPartition(topic, 0, 1)]

        def configure(kind, name, key):
            entry = ConfigEntry(key, "50000", incremental_operation=AlterConfigOpType.SET)
            return admin.incremental_alter_configs([ConfigResource(kind, name, incremental_configs=[entry])])

        def consume(act):
            consumer = Consumer(broker.kafka | {"group.id": group, "enable.auto.commit": False})
            try:
                act(consumer)
            finally:
                consumer.close()

        def fetch(consumer):
            consumer.assign([TopicPartition(topic, 0, 0)])
            if error := until("an answer", lambda: (got := consumer.poll(0.1)) is not None and [got])[0].error():
                raise KafkaException(error)

        requests = {
            "produce": lambda: send(broker.producer({"enable.idempotence": False}), topic, b"x") and None,
            "fetch": lambda: consume(fetch),
            "commit": lambda: consume(lambda consumer: consumer.commit(offsets=place, asynchronous=False)),
            "create_topic": lambda: admin.create_topics([NewTopic(self.names["N"], 1)]),
            "delete_topic": lambda: admin.delete_topics([topic]),
            "delete_records": lambda: admin.delete_records(place),
            "configure_topic": lambda: configure("topic", topic, "retention.ms"),
            "add_partitions": lambda: admin.create_partitions([NewPartitions(topic, 2)]),
            "delete_group": lambda: admin.delete_consumer_groups([group]),
            "configure_group": lambda: configure("group", group, "consumer.session.timeout.ms"),
        }
        try:
            for answer in (requests[verb]() or {}).values():
                answer.result()
        except KafkaException as error:
            raise Refused(error) from None

    def amqp(self, method, arguments, named):
        channel = self.broker.channel(credentials=pika.PlainCredentials("ann", "secret"))
        try:
            channel.basic_qos(prefetch_count=1)
            getattr(channel, method)(*arguments, **named)
        except pika.exceptions.ChannelClosedByBroker as closed:
            raise Refused(closed.reply_code, closed.reply_text) from None
        finally:
            channel.connection.close()

    def console(self, path, form=None):
        host, headers = f"127.0.0.1:{self.broker.ports['MANAGEMENT']}", {}

        def request(path, form=None):
            connection = http.client.HTTPConnection(host)
            body = None if form is None else urllib.parse.urlencode(form)
            connection.request("GET" if form is None else "POST", f"/console/{path}", body, headers | {"Origin": f"http://{host}"})
            answer = connection.getresponse()
            text = answer.read().decode()
            if answer.status >= 400:
                raise Refused(answer.status, re.findall(r'(?:role="alert"|class="error")[^>]*>(.{0,200})', text, re.DOTALL))
            return answer, text

        headers["Cookie"] = request("login", {"user": "ann", "password": "secret"})[0].headers["Set-Cookie"].split(";")[0]
        token = re.search(r'name="token" value="(.+?)"', request("topic-new")[1])[1]
        return request(path, None if form is None else form | {"token": token})[1]

    def management(self, method, path, body):
        self.broker.http("MANAGEMENT", method, path, body, LOGIN)

    def registry(self, method, path, body):
        self.broker.http("REGISTRY", method, path, body)

    def talk(self, row, narrow, options):
        # A talk that was refused may have left its session or its queue.
        self.names |= {letter: f"{letter.lower()}{next(_scenes)}" for letter in "CN"}
        self.grant(None) if NARROW in row.request else narrow()
        with contextlib.closing(CLIENTS[row.door](self.broker, **options)) as client:
            for step in row.request:
                if step == NARROW:
                    client.sync()
                    narrow()
                    client.sync()
                else:
                    method, arguments, named = self.named(step)
                    getattr(client, method)(*arguments, **named)
            client.sync()

    def refusal(self, row, rights, denied=None, **options):
        narrow = functools.partial(self.grant, rights, denied)
        try:
            if row.door in CLIENTS:
                self.talk(row, narrow, options)
            else:
                narrow()
                getattr(self, row.door)(*self.named(row.request))
        except Refused as refusal:
            return refusal
        return None


class Entrances(unittest.TestCase):
    def check_rows(self, broker, has_acls, rows, **options):
        """ROW is a pattern for the requests to check."""
        for row in (row for row in rows if re.search(os.environ.get("ROW", ""), repr(row.request))):
            with self.subTest(row.door, request=row.request, has_acls=has_acls):
                scene = Scene(broker, has_acls)
                scene.prepare(row)
                is_open = not has_acls and row.door in ("kafka", "registry")
                needs = [right for right in row.needs if has_acls or not (is_open or right[0].startswith("own "))]
                for right in sorted(needs):
                    self.assertRegex(str(scene.refusal(row, None, right, **options)), DENIED, f"without {right}")
                self.assertIsNone(scene.refusal(row, needs, **options))

    def check(self, has_acls):
        broker = Single(PROMPT | (AUTHORIZER if has_acls else {}))
        self.addCleanup(broker.close)
        self.check_rows(broker, has_acls, ROWS)
        self.check_tags(Scene(broker, has_acls))

    def check_talks(self, rows, **options):
        for has_acls in True, False:
            # The other rows need the same rights with and without an authorizer.
            chosen = [row for row in rows if has_acls or any(kind not in RABBITMQ for kind, *_ in row.needs)]
            with contextlib.closing(plugin_broker(has_acls)) as broker:
                self.check_rows(broker, has_acls, chosen, **options)

    def check_tags(self, scene):
        for page in BY_TAG["console"]:
            with self.subTest(page), self.assertRaisesRegex(Refused, r"^\(403"):
                scene.console(page, {})
        for method, path in map(str.split, BY_TAG["management"]):
            with self.subTest(path), self.assertRaisesRegex(Refused, r"^\(401"):
                scene.management(method, "/api" + re.sub(r"\{\w+}", "ann", path.replace("{vhost}", "%2F")), {})

    def test_with_an_authorizer(self):
        self.check(True)

    def test_without_an_authorizer(self):
        self.check(False)

    def test_mqtt(self):
        self.check_talks(plugin_entrances.MQTT)

    def test_mqtt_over_websockets(self):
        self.check_talks(plugin_entrances.MQTT, is_websocket=True)

    def test_mqtt_pages(self):
        self.check_talks(plugin_entrances.MQTT_PAGES)

    def test_amqp10(self):
        self.check_talks(plugin_entrances.AMQP10)

    def test_stomp(self):
        self.check_talks(plugin_entrances.STOMP)

    def test_stomp_over_websockets(self):
        self.check_talks(plugin_entrances.STOMP, is_websocket=True)

    def test_every_entrance_has_a_row(self):
        """The admin API goes by tags alone. Its table is broker/tests/it/security/http_routes.txt."""
        pages = (SOURCE / "front/console/src/page.rs").read_text()
        entrances = {
            "console": re.findall(r'page\("([\w-]+)"[^()]*\)\s*\.post\(', pages),
            "management": [route for route in routes("management") if not route.startswith("GET")],
            "registry": list(routes("registry")),
            "amqp": [name for folder in ("machine", "queue", "vhost", "front/amqp") for text in sources(folder) for name in re.findall(r'"(x-[a-z-]+)"', text)],
        }
        for door, names in entrances.items():
            listed = {row.entrance for row in ROWS + plugin_entrances.MQTT_PAGES if row.door == door} | {*BY_TAG.get(door, []), *WITHOUT_EFFECT[door]}
            self.assertGreater(len(names), 20, door)
            self.assertEqual(set(names) - listed, set(), door)
        for door, names in plugin_entrances_in_source().items():
            listed = {name for row in plugin_entrances.ROWS if row.door == door for name in row.entrance.split(" + ")}
            self.assertEqual(set(names), listed | {*plugin_entrances.WITHOUT_EFFECT[door]}, door)
