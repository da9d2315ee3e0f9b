"""Credentials from a token service. One mock on loopback is the service and the store.

Each test sets all variables of its provider, because the library asks the instance metadata address if one is missing."""

import http.server
import json
import threading
import uuid

from lib.case import Case
from lib.program import millrace

TOKEN = "the-token-of-the-pod"


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        """The token service. Its credentials have expired on arrival."""
        test = self.server.test
        body = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        if test.is_refusing or TOKEN not in self.path + body:
            return self.answer(403, test.refusal)
        test.issued.append(uuid.uuid4().hex)
        self.answer(200, test.grant.replace("ISSUED", test.issued[-1]))

    def do_GET(self):
        """A store with one timeline, which has no point."""
        test = self.server.test
        test.logins.append(self.headers["Authorization"])
        self.answer(200, test.listing.replace("FOLDER", test.folder_entry if "delimiter" in self.path else ""))

    def answer(self, status, body):
        self.send_response_only(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body.encode())


class Identity:
    def setUp(self):
        self.is_refusing, self.issued, self.logins = False, [], []
        server = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler))
        server.test = self
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        self.addCleanup(server.shutdown)
        self.address, self.token_file = f"http://127.0.0.1:{server.server_port}", self.scratch() / "token"
        self.token_file.write_text(TOKEN)

    def list_backups(self):
        return millrace("backup", "list", self.url, "--endpoint", self.address, "--workload-identity", env=self.variables())

    def test_a_refusal_names_the_token_service(self):
        self.is_refusing = True
        error = self.list_backups().stderr
        self.assertRegex(error, self.explanation)
        self.assertNotIn(TOKEN, error)
        self.assertEqual(self.logins, [])

    def test_expired_credentials_are_renewed(self):
        self.assertIn("has no backup", self.list_backups().stderr)
        self.assertGreater(len(self.logins), 1)
        for issued, login in zip(self.issued, self.logins, strict=True):
            self.assertIn(issued, login)


class Amazon(Identity, Case):
    url = "s3://acme"
    refusal = f"<ErrorResponse><Error><Code>AccessDenied</Code><Message>{TOKEN}</Message></Error></ErrorResponse>"
    explanation = r"STS refuses them \(403 AccessDenied\).*trust policy"
    grant = (
        "<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials>"
        "<AccessKeyId>ISSUED</AccessKeyId><SecretAccessKey>secret</SecretAccessKey><SessionToken>session</SessionToken>"
        "<Expiration>2000-01-01T00:00:00Z</Expiration>"
        "</Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>"
    )
    listing = "<ListBucketResult>FOLDER</ListBucketResult>"
    folder_entry = f"<CommonPrefixes><Prefix>{uuid.uuid4()}/</Prefix></CommonPrefixes>"

    def variables(self):
        return {
            "AWS_ROLE_ARN": "arn:aws:iam::1:role/backups",
            "AWS_WEB_IDENTITY_TOKEN_FILE": str(self.token_file),
            "AWS_ENDPOINT_URL_STS": self.address,
        }


class Azure(Identity, Case):
    url = "az://acme"
    refusal = json.dumps({"error": "invalid_client", "error_description": f"AADSTS700213: no match for {TOKEN}"})
    explanation = r"Entra ID refuses them \(403 AADSTS700213\).*federated credential"
    grant = json.dumps({"access_token": "ISSUED", "expires_in": 0})
    listing = "<EnumerationResults><Blobs>FOLDER</Blobs></EnumerationResults>"
    folder_entry = f"<BlobPrefix><Name>{uuid.uuid4()}/</Name></BlobPrefix>"

    def variables(self):
        return {
            "AZURE_STORAGE_ACCOUNT_NAME": "acme",
            "AZURE_CLIENT_ID": "client",
            "AZURE_TENANT_ID": "tenant",
            "AZURE_FEDERATED_TOKEN_FILE": str(self.token_file),
            "AZURE_AUTHORITY_HOST": self.address,
        }
