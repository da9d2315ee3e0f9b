"""Federated exchanges and queues. `Quick` needs only Millrace, with a virtual host for each site."""

import pika
from lib.api import Refused
from lib.shovelling import Side
from lib.wait import until
from link_case import LinkCase
from messages import definitions, numbered

PLUGINS = ["rabbitmq_federation", "rabbitmq_federation_management"]
TOPIC = {"type": "topic", "durable": True}


class Scenes(LinkCase):
    def run_definitions(self, here, remote):
        self.assertIsNone(here.http("POST", "definitions", definitions("federation", remote=remote.uri())))
        links = here.await_links(3)
        names = [(of["type"], of[of["type"]], of[f"upstream_{of['type']}"], of["upstream"]) for of in links]
        self.assertEqual(names, [("queue", "work", "work", "central"), ("exchange", "events", "events", "central"), ("exchange", "events", "legacy", "central")])
        self.assertEqual({of["uri"] for of in links}, {f"amqp://127.0.0.1:{remote.ports()[0]}/{remote.path}"})
        self.check_exchange(here, remote, links[1])
        self.check_queue(here, remote)
        here.http("DELETE", "policies/%2F/events")
        remote.await_listed(f"queues/{remote.path}", "the clean-up", lambda queues: [of["name"] for of in queues] == ["work"])

    def check_exchange(self, here, remote, link):
        remote.publish("us.1", [b"not bound"], "events")
        remote.publish("eu.1", [b"new"], "events", pika.BasicProperties(user_id="guest"))
        ((method, properties, body),) = here.take("eu", 1)
        (hop,) = properties.headers["x-received-from"]
        self.assertEqual((method.exchange, method.routing_key, body, properties.user_id), ("events", "eu.1", b"new", None))
        self.assertEqual((hop["uri"], hop["exchange"], hop["vhost"], hop["redelivered"]), (link["uri"], "events", remote.vhost, False))
        remote.publish("eu.2", [b"old"], "legacy")
        self.assertEqual(here.bodies("eu", 1), [b"old"])

        here.declare("us", exchange="events", key="us.*")
        remote.await_bindings("events", ["eu.*", "us.*"])
        here.http("DELETE", "queues/%2F/us")
        remote.await_bindings("events", ["eu.*"])

        # The upstream keeps messages while the link is away, and loses a binding that was removed meanwhile.
        here.declare("gone", exchange="events", key="gone")
        remote.await_bindings("events", ["eu.*", "gone"])
        upstream = here.http("GET", "parameters/federation-upstream/%2F/central")["value"]
        here.put("federation-upstream", "central", upstream | {"paused": True})
        here.await_links(3, "paused")
        # RabbitMQ's list of consumers lags behind, so a passive declaration counts them.
        queues = [of["name"] for of in remote.http("GET", f"queues/{remote.path}")]
        until("the end of the links", lambda: not any(remote.counts(queue)[1] for queue in queues))
        remote.publish("gone", [b"unwanted"], "events")
        remote.publish("eu.3", numbered(300), "events")
        here.http("DELETE", "queues/%2F/gone")
        here.put("federation-upstream", "central", upstream)
        self.assertEqual(here.bodies("eu", 300), numbered(300))
        remote.await_bindings("events", ["eu.*"])
        self.assertEqual(here.await_links(3)[1]["dropped"], 1)
        here.http("DELETE", f"federation-links/vhost/%2F/{link['id']}/{link['node']}/restart")
        here.await_listed("federation-links", "the restart", lambda links: (links[1]["status"], links[1]["dropped"]) == ("running", 0))

    def check_queue(self, here, remote):
        remote.publish("work", numbered(500))
        self.assertEqual(remote.bodies("work", 1), [b"0"])
        until("the return of the prefetched messages", lambda: remote.counts("work") == (499, 0))
        self.assertEqual(here.counts("work"), (0, 0))
        taken = here.take("work", 499)
        self.assertEqual([body for _, _, body in taken], numbered(499, 1))
        headers = taken[-1][1].headers
        self.assertEqual((headers["x-original-routing-key"], headers["x-received-from"][0]["visit-count"]), ("work", 1))
        until("the end of the link's consumer", lambda: remote.counts("work") == (0, 0))

    def run_ring(self, sites):
        """Each site federates from the one before it. A message reaches each site once."""
        for site in sites:
            site.http("PUT", f"exchanges/{site.path}/ring", TOPIC)
            site.declare("all", exchange="ring", key="#")
        for site, before in zip(sites, [sites[-1], *sites[:-1]], strict=True):
            site.federate("^ring$", {"uri": before.uri(), "max-hops": len(sites) + 1})
        sites[-1].declare("far", exchange="ring", key="far")
        for site in sites:
            site.await_links()
        sites[0].await_bindings("ring", ["#"] * (len(sites) - 1) + ["far"])
        for number, site in enumerate(sites):
            site.publish("k", [b"%d" % number], "ring")
            for reader in sites:
                self.assertEqual(reader.bodies("all", 1), [b"%d" % number])
        sites[0].publish("k", [b"end"], "ring")
        for reader in sites:
            self.assertEqual(reader.bodies("all", 1), [b"end"])


class Quick(Scenes):
    def test_a_definitions_file_runs(self):
        self.run_definitions(Side(self.target()), Side(self.target()))

    def test_a_ring_delivers_each_message_once(self):
        cluster = self.target()
        self.run_ring([Side(cluster, name) for name in "abc"])

    def test_max_hops_ends_a_chain(self):
        cluster = self.target()
        a, b, c = (Side(cluster, name) for name in "abc")
        for site, upstream in ((b, a), (c, b)):
            site.declare("all", exchange="amq.topic", key="#")
            site.federate(r"^amq\.topic$", {"uri": f"amqp:///{upstream.vhost}"})
            site.await_links()
        a.publish("k", [b"far"], "amq.topic")
        self.assertEqual(b.bodies("all", 1), [b"far"])
        b.publish("k", [b"near"], "amq.topic")
        self.assertEqual(c.bodies("all", 1), [b"near"])

    def test_queues_that_federate_each_other_move_messages_only_to_a_consumer(self):
        cluster = self.target(3)
        a, b = Side(cluster, "a"), Side(cluster, "b")
        a.declare("work")
        b.declare("work", {"x-queue-type": "quorum"})
        for site, upstream in ((a, b), (b, a)):
            site.federate("^work$", {"uri": f"amqp:///{upstream.vhost}"}, "queues")
            site.await_links()
        a.publish("work", numbered(100))
        self.assertEqual(b.bodies("work", 100), numbered(100))
        until("the end of the link's consumer", lambda: a.counts("work") == (0, 0))
        a.publish("work", numbered(100))
        self.assertEqual(a.bodies("work", 100), numbered(100))
        self.assertEqual([site.await_links()[0]["forwarded"] for site in (a, b)], [0, 100])

    def test_a_policy_chooses_upstreams_in_one_way(self):
        here = Side(self.target())
        for definition, words in (
            ({"federation-upstream": "a", "federation-upstream-set": "all"}, "together"),
            ({"federation-upstream": 1}, "must be a string"),
            ({"federation-upstream-pattern": "("}, "regular expression"),
        ):
            with self.subTest(definition), self.assertRaisesRegex(Refused, words):
                here.http("PUT", "policies/%2F/p", {"pattern": "", "definition": definition})


class WithRabbit(Scenes):
    def test_a_definitions_file_runs(self):
        self.run_definitions(Side(self.target()), Side(self.rabbit()))

    def test_a_ring_with_rabbitmqs_own_federation_delivers_each_message_once(self):
        cluster = self.target()
        self.run_ring([Side(cluster, "a"), Side(self.rabbit(plugins=PLUGINS), "b"), Side(cluster, "c")])
