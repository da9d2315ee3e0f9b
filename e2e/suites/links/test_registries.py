"""A link copies the schemas of a registry that limits its rate, cuts its lists, fails, or has its own CA."""

import json
import os
import ssl
from typing import Any
from unittest import mock

from lib.links import Link, kafka_spec
from lib.wait import IS_SLOW, until
from link_case import LinkCase, certificate
from moving import await_finding
from stand_in_registry import Registry


def copied(cluster: Any, path: str = "/subjects") -> Any:
    return cluster.running().http("REGISTRY", "GET", path)


class Registries(LinkCase):
    def setUp(self) -> None:
        self.source = self.target()
        self.source.topic("orders")

    def registry(self, subjects: int, tls: ssl.SSLContext | None = None) -> Registry:
        registry = Registry(subjects, tls)
        self.addCleanup(registry.close)
        return registry

    def link(self, registry: Registry) -> Link:
        link = Link(self.target(), "old", kafka_spec(self.source, registry=registry.url)).put()
        link.await_state("following")
        return link

    def assert_promoted(self, link: Link, registry: Registry) -> None:
        until("the schemas", lambda: copied(link.cluster) == registry.subjects)
        report = link.act("promote")
        self.assertTrue(report["is_ok"], report)

    def test_a_limit_of_the_rate_slows_the_link_down(self) -> None:
        registry = self.registry(300 if IS_SLOW else 40)
        registry.requests_per_second = 25
        self.assert_promoted(self.link(registry), registry)
        self.assertLess(registry.statuses[429], registry.statuses.total() / 5)

    def test_a_server_error_is_repeated_and_a_failed_pass_keeps_its_versions(self) -> None:
        registry = self.registry(20)
        registry.failures = {"/subjects": [503, 500], "/subjects/s0010/versions/1": [409] * 10_000}
        link = self.link(registry)
        self.assertIn("status 409", await_finding(link, "SchemasNotCopied")["message"])
        self.assertEqual(copied(link.cluster), registry.subjects[:10])
        registry.failures = {}
        self.assert_promoted(link, registry)

    def test_a_list_that_is_cut_off_is_reported_until_it_has_pages(self) -> None:
        registry = self.registry(1200)
        registry.listed_max, registry.has_pages = 1000, False
        wanted = registry.subjects[99::100]
        registry.empty = set(registry.subjects) - set(wanted)
        link = self.link(registry)
        finding = await_finding(link, "SchemasNotCopied")
        registry.has_pages = True
        self.assertTrue(finding["is_blocking"])
        self.assertIn("apicurio.ccompat.max-subjects", finding["message"])
        report = link.act("promote")
        self.assertTrue(report["is_ok"], report)
        self.assertEqual(copied(link.cluster), wanted)

    def test_a_long_list_of_versions_is_read_in_pages(self) -> None:
        registry = self.registry(1)
        registry.versions, registry.listed_max = 120, 100
        link = self.link(registry)
        until("the versions", lambda: copied(link.cluster) and len(copied(link.cluster, "/subjects/s0000/versions")) == 120)

    def test_a_public_ca_vouches_beside_a_private_one_only_if_the_secret_says_so(self) -> None:
        folder = self.scratch()
        private, public = certificate(folder, "private")[0], certificate(folder, "public")[0]
        certificate(folder, "registry", "public")
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(folder / "registry.crt", folder / "registry.key")
        spec = kafka_spec(self.source, registry=self.registry(1, tls).url)
        with mock.patch.dict(os.environ, SSL_CERT_FILE=str(folder / "public.crt")):
            cluster = self.target()
        for keys, is_trusted in (
            ({}, True),
            ({"ca.crt": private}, False),
            ({"ca.crt": private, "registry.ca.crt": "public"}, True),
            ({"ca.crt": private, "registry.ca.crt": public}, True),
            ({"ca.crt": public, "registry.ca.crt": private}, False),
        ):
            with self.subTest(list(keys), is_trusted=is_trusted):
                report = Link(cluster, "old", spec, {"security.protocol": "PLAINTEXT"} | keys).check()
                self.assertEqual((report["is_ok"], "set registry.ca.crt" in json.dumps(report)), (is_trusted, not is_trusted), report)
