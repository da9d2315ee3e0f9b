"""`millrace acl who` names each way to a queue or an exchange."""

import json

from cases import Case
from lib.api import GUEST

SCOPES = "shop=read:%2F/orders write:%2F/amq.default write:%2F/amq.topic/eu.*;audit=read:*/{sub}.*;other=read:far/*"


class Who(Case):
    def test_the_default_exchange_topic_permissions_and_the_scopes_of_groups(self):
        provider = {"jwks.endpoint.url": f"file://{self.write('keys', json.dumps({'keys': []}))}", "expected.issuer": "shop", "expected.audience": "broker"}
        groups = {"millrace.oauthbearer.groups.claim": "groups", "millrace.oauthbearer.group.scopes": SCOPES}
        broker = self.start({f"sasl.oauthbearer.{key}": value for key, value in provider.items()} | groups)
        permission = {"configure": "", "read": "", "write": r"^amq\.(default|topic)$"}
        broker.admin("PUT", "users/ann", {"password": "pw", "grants": {"permissions": {"/": permission}}})
        broker.http("MANAGEMENT", "PUT", "/api/topic-permissions/%2F/ann", {"exchange": "amq.topic", "write": "^us", "read": ""}, GUEST)

        def who(*words):
            report = json.loads(broker.millrace("acl", "who", *words, "-o", "json"))
            return {right["principal"]: "; ".join(right["reasons"]) for right in report["rights"]}, "\n".join(report["notes"])

        self.assertEqual(list(who("--exchange", "", "--operation", "write")[0]), ["Group:shop", "User:ann", "User:guest"])
        rights, notes = who("--exchange", "amq.topic", "--operation", "write")
        self.assertIn("topic permission ^us", rights["User:ann"])
        self.assertIn("only the routing keys of its third part", notes)
        rights, notes = who("--queue", "orders")
        self.assertIn("need no permission", rights.pop("User:guest"))
        self.assertEqual(rights, {"Group:shop": "the scope read:%2F/orders"})
        self.assertIn("Group:audit has the scope read:*/{sub}.*", notes)
        broker.admin("PUT", "users/guest", {"password": "stored"})
        self.assertNotIn("User:guest", who("--queue", "orders")[0])
