"""One interface to a Millrace cluster and to a RabbitMQ, for the tests of shovels and federation. Needs pika and confluent-kafka."""

import contextlib
import json
from collections.abc import Callable, Iterable, Iterator
from typing import Any
from urllib.parse import quote

import pika
from lib import api
from lib.servers.peers import Rabbit
from lib.wait import DEADLINE_S, until

PASSWORD = "only/for@the-upstream"
PERSISTENT = pika.BasicProperties(delivery_mode=2)
QUORUM = {"x-queue-type": "quorum"}


class Side:
    """One virtual host of a server. Every virtual host but `/` is created."""

    def __init__(self, server: Any, vhost: str = "/") -> None:
        self.server, self.vhost, self.path = server, vhost, quote(vhost, safe="")
        if vhost != "/":
            self.http("PUT", f"vhosts/{self.path}", {})
            self.permit("guest")

    def ports(self) -> tuple[int, int]:
        """Of AMQP and of the management API."""
        if isinstance(self.server, Rabbit):
            return self.server.port, self.server.management_port
        ports = self.server.running().ports
        return ports["AMQP"], ports["MANAGEMENT"]

    def http(self, method: str, path: str, body: Any = None, user: str = "guest") -> Any:
        return api.management(self.ports()[1], method, path, body, api.GUEST if user == "guest" else api.login(user, PASSWORD))

    def permit(self, user: str, **patterns: str) -> None:
        self.http("PUT", f"permissions/{self.path}/{user}", {"configure": ".*", "write": ".*", "read": ".*"} | patterns)

    def user(self, name: str, tags: str = "", **patterns: str) -> None:
        self.http("PUT", f"users/{name}", {"password": PASSWORD, "tags": tags})
        self.permit(name, **patterns)

    def uri(self) -> str:
        """With a user of its own, which it creates."""
        self.user("mover")
        return f"amqp://mover:{quote(PASSWORD, safe='')}@127.0.0.1:{self.ports()[0]}/{self.path}"

    @contextlib.contextmanager
    def channel(self) -> Iterator[Any]:
        with pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", self.ports()[0], self.vhost, heartbeat=0)) as connection:
            yield connection.channel()

    def declare(self, queue: str, arguments: dict[str, Any] | None = None, exchange: str = "", key: str = "") -> None:
        with self.channel() as channel:
            channel.queue_declare(queue, durable=True, arguments=arguments)
            if exchange:
                channel.queue_bind(queue, exchange, key)

    def publish(self, key: str, bodies: Iterable[bytes], exchange: str = "", properties: Any = PERSISTENT) -> None:
        """Returns when the last message is confirmed."""
        *first, last = bodies
        with self.channel() as channel:
            for body in first:
                channel.basic_publish(exchange, key, body, properties)
            channel.confirm_delivery()
            channel.basic_publish(exchange, key, last, properties)

    def counts(self, queue: str) -> tuple[int, int]:
        """Ready messages and consumers."""
        with self.channel() as channel:
            declared = channel.queue_declare(queue, passive=True).method
        return declared.message_count, declared.consumer_count

    def take_until(self, queue: str, is_last: Callable[[list[Any]], bool], prefetch: int = 100) -> list[Any]:
        """Consumes and acknowledges. Each message is its method, its properties and its body."""
        taken: list[Any] = []
        with self.channel() as channel:
            channel.basic_qos(prefetch_count=prefetch)
            for message in channel.consume(queue, inactivity_timeout=DEADLINE_S):
                assert message[0], f"waited in vain for message {len(taken) + 1} of {queue}"
                taken.append(message)
                channel.basic_ack(message[0].delivery_tag)
                if is_last(taken):
                    break
        return taken

    def take(self, queue: str, count: int) -> list[Any]:
        return self.take_until(queue, lambda taken: len(taken) == count, min(count, 100))

    def bodies(self, queue: str, count: int) -> list[bytes]:
        return [body for _, _, body in self.take(queue, count)]

    def put(self, component: str, name: str, value: Any, user: str = "guest") -> None:
        self.http("PUT", f"parameters/{component}/{self.path}/{name}", {"value": value}, user)

    def shovel(self, name: str, user: str = "guest", **keys: Any) -> None:
        """An underscore in a key stands for a dash. A missing URI is this virtual host."""
        here = f"amqp:///{self.path}"
        self.put("shovel", name, {"src-uri": here, "dest-uri": here} | {key.replace("_", "-"): value for key, value in keys.items()}, user)

    def federate(self, pattern: str, upstream: dict[str, Any], apply_to: str = "exchanges") -> None:
        self.put("federation-upstream", "up", upstream)
        self.http("PUT", f"policies/{self.path}/federated", {"pattern": pattern, "apply-to": apply_to, "definition": {"federation-upstream-set": "all"}})

    def await_listed(self, path: str, what: str, holds: Callable[[Any], Any]) -> Any:
        """The first answer to `path` of which `holds` is true."""
        try:
            return until(what, lambda: holds(listed := self.http("GET", path)) and [listed])[0]
        except AssertionError as error:
            error.add_note(json.dumps(self.http("GET", path)))
            raise

    def await_shovel(self, name: str, reason: str = "", **fields: Any) -> Any:
        """The first status that has `fields`, and whose reason contains `reason`."""

        def found(listed: Any) -> Any:
            return [of for of in listed if of["name"] == name and fields.items() <= of.items() and reason in of.get("reason", "")]

        return found(self.await_listed(f"shovels/{self.path}", f"shovel {name} with {fields} {reason}", found))[0]

    def await_links(self, count: int = 1, status: str = "running") -> Any:
        return self.await_listed(f"federation-links/{self.path}", f"{count} links", lambda links: [of["status"] for of in links] == [status] * count)

    def await_bindings(self, exchange: str, keys: list[str]) -> Any:
        """Waits until the exchanges that are bound to `exchange` have exactly these keys."""

        def holds(bindings: Any) -> bool:
            return sorted(of["routing_key"] for of in bindings if of["destination_type"] == "exchange") == keys

        return self.await_listed(f"exchanges/{self.path}/{exchange}/bindings/source", f"the bindings {keys}", holds)
