"""Each entrance is open with exactly the rights of its effects, and closed to a user who has all rights but one of them."""

import base64
import http.client
import itertools
import json
import re
import unittest
import urllib.parse
from pathlib import Path

import pika
from broker import PROMPT, Broker, Refused, event, send, until
from confluent_kafka import Consumer, KafkaException, TopicPartition
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewPartitions, NewTopic
from entrances import BY_TAG, ROWS, WITHOUT_EFFECT

SOURCE = Path(__file__).parents[3] / "broker"
LOGIN = {"Authorization": "Basic " + base64.b64encode(b"ann:secret").decode()}
AUTHORIZER = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}
ACTIONS = ("configure", "write", "read")
_scenes = itertools.count()


def sources(folder):
    files = (path for path in (SOURCE / folder).rglob("*.rs") if not re.search("test|simulation", str(path.relative_to(SOURCE))))
    return [path.read_text().split("#[cfg(test)]\nmod tests {")[0] for path in files]


def routes(front):
    for text in sources(f"front/{front}/src"):
        for path, handlers in re.findall(r'\.route\(\s*"([^"]+)"(.*?)(?=\.route\(|\n}|;\n)', text, re.DOTALL):
            # Handlers that come from a variable are taken to change something.
            for method in re.findall(r"\b(get|put|post|delete|patch)\(", handlers) or ["put"]:
                yield f"{method.upper()} {'/policies' if path.startswith('/{vhost}') else ''}{path}"


class Scene:
    """Fresh objects, and a user `ann` whose rights the anonymous user of Kafka and the registry shares."""

    def __init__(self, broker, has_acls):
        self.broker, self.has_acls, number = broker, has_acls, next(_scenes)
        self.names = {letter: f"{letter.lower()}{number}" for letter in "TUGQRFSXYLN"}
        self.names |= {"D": f"d{number}.dlq", "K": f"ledger.l{number}.1"}
        t, u, g, q, r, f, s, x, y, ledger, _, d, _ = self.names.values()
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

    def prepare(self, row):
        """Makes the objects that only some rows use."""
        broker, names, text = self.broker, self.names, repr(row.request)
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

        def permission(right):
            kind, operation, name = right
            action = operation if operation in ACTIONS else "configure"
            return (action, re.escape(self.names.get(name, name))) if kind == "amqp" or not self.has_acls else (None, "")

        if rights is None:
            acls = [acl("topic", "all", "*"), acl("group", "all", "*"), acl("cluster", "alter_configs", "kafka-cluster")]
            acls += [acl(*denied, is_deny=True)] if denied and denied[0] != "amqp" else []
            action, name = permission(denied) if denied else (None, "")
            patterns = {one: f"^(?!{name}$)" if one == action else ".*" for one in ACTIONS}
        else:
            # A page shows an object before its form changes it.
            seen = [acl(kind, operation, "*") for kind in ("topic", "group") for operation in ("describe", "describe_configs")]
            acls = seen + [acl(*right) for right in rights if right[0] != "amqp"]
            patterns = {one: "^({})$".format("|".join(name for action, name in map(permission, rights) if action == one)) for one in ACTIONS}
        acls = acls if self.has_acls else []
        self.broker.admin("PUT", "users/ann", {"password": "secret", "grants": {"tags": ["management"], "acls": acls, "permissions": {"/": patterns}}})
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

    def refusal(self, row):
        try:
            getattr(self, row.door)(*self.named(row.request))
        except Refused as refusal:
            return refusal
        return None


class Entrances(unittest.TestCase):
    def check(self, has_acls):
        broker = Broker(PROMPT | (AUTHORIZER if has_acls else {}))
        self.addCleanup(broker.close)
        for row in ROWS:
            with self.subTest(row.door, request=row.request):
                scene = Scene(broker, has_acls)
                scene.prepare(row)
                is_open = not has_acls and row.door in ("kafka", "registry")
                needs = [right for right in row.needs if has_acls or not (is_open or right[0].startswith("own "))]
                for right in sorted(needs):
                    scene.grant(None, denied=right)
                    refusal = scene.refusal(row)
                    self.assertRegex(str(refusal), r"^\(40[134]|AUTHORIZATION_FAILED|ACCESS_REFUSED", f"without {right}")
                scene.grant(needs)
                self.assertIsNone(scene.refusal(row))
        self.check_tags(Scene(broker, has_acls))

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

    def test_every_entrance_has_a_row(self):
        """The admin API goes by tags alone. Its table is broker/tests/it/security/http_routes.txt."""
        pages = (SOURCE / "front/console/src/page.rs").read_text()
        entrances = {
            "console": re.findall(r'page\("([\w-]+)"[^()]*\)\s*\.post\(', pages),
            "management": [route for route in routes("management") if not route.startswith("GET")],
            "registry": list(routes("registry")),
            "amqp": [name for folder in ("machine", "queue", "front/amqp") for text in sources(folder) for name in re.findall(r'"(x-[a-z-]+)"', text)],
        }
        for door, found in entrances.items():
            listed = {row.entrance for row in ROWS if row.door == door} | {*BY_TAG.get(door, []), *WITHOUT_EFFECT[door]}
            self.assertGreater(len(found), 20, door)
            self.assertEqual(set(found) - listed, set(), door)
