"""A real registry that requires tokens and redirects downloads, with its token service and storage host."""

import base64
import functools
import json
import threading
import time
from datetime import UTC, datetime, timedelta
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qs, urlsplit

import jwt
from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding

from tests.support.oci_registry import get_registry, start_registry

PASSWORD = "correct-horse"
_KEY = ec.generate_private_key(ec.SECP256R1())
_NAME = x509.Name.from_rfc4514_string("CN=tokens")
_NOW = datetime.now(UTC)
_CERTIFICATE = x509.CertificateBuilder(
    _NAME, _NAME, _KEY.public_key(), 1, _NOW - timedelta(days=1), _NOW + timedelta(days=1)
).sign(_KEY, hashes.SHA256())

download_authorizations = []
"""The Authorization header of each redirected download."""


class _Handler(SimpleHTTPRequestHandler):
    def do_GET(self):
        authorization = self.headers.get("authorization")
        if not self.path.startswith("/token"):
            download_authorizations.append(authorization)
            return super().do_GET()
        if authorization != "Basic " + base64.b64encode(f"robot:{PASSWORD}".encode()).decode():
            return self.send_error(401)
        query = parse_qs(urlsplit(self.path).query)
        kind, name, action = query["scope"][0].split(":")
        claims = {
            "iss": "tokens",
            "aud": query["service"][0],
            "exp": int(time.time()) + 300,
            "access": [{"type": kind, "name": name, "actions": [action]}],
        }
        chain = [base64.b64encode(_CERTIFICATE.public_bytes(Encoding.DER)).decode()]
        self.send_response(200)
        self.end_headers()
        token = jwt.encode(claims, jwt.Key.load(_KEY, "ES256"), headers={"x5c": chain})
        return self.wfile.write(json.dumps({"token": token}).encode())

    def log_message(self, *args):
        pass


@functools.cache
def get_secured_registry():
    """Serves the shared registry's content at 127.0.0.1. Tokens and downloads come from localhost."""
    storage = get_registry().storage
    server = ThreadingHTTPServer(("127.0.0.1", 0), functools.partial(_Handler, directory=storage))
    threading.Thread(target=server.serve_forever, daemon=True).start()
    url, bundle = f"http://localhost:{server.server_port}", storage.parent / "tokens.pem"
    bundle.write_bytes(_CERTIFICATE.public_bytes(Encoding.PEM))
    token = {
        "realm": f"{url}/token",
        "service": "registry",
        "issuer": "tokens",
        "rootcertbundle": str(bundle),
    }
    redirect = {"name": "redirect", "options": {"baseurl": url}}
    return start_registry(storage, auth={"token": token}, middleware={"storage": [redirect]})
