"""A fake CI OIDC issuer on loopback, with discovery, keys and signed tokens."""

import json
import time
import uuid
from functools import cache
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Thread
from urllib.parse import parse_qs, urlsplit

import jwt
from cryptography.hazmat.primitives.asymmetric import ec, rsa

AUDIENCE = "https://gatehouse.example.com"


class Signer:
    """A key pair and its key ID."""

    def __init__(self, kid="one", *, curve=False):
        self.kid = kid
        self.algorithm = "ES256" if curve else "RS256"
        self.key = (
            ec.generate_private_key(ec.SECP256R1())
            if curve
            else rsa.generate_private_key(65537, 2048)
        )

    @property
    def public(self):
        algorithm = jwt.get_algorithm_by_name(self.algorithm)
        return {
            **json.loads(algorithm.to_jwk(self.key.public_key())),
            "kid": self.kid,
            "use": "sig",
        }

    def sign(self, claims, **header):
        key = jwt.Key.load(self.key, self.algorithm)
        return jwt.encode(claims, key, headers={"kid": self.kid, **header})


_get_default_signer = cache(Signer)
"""Generating an RSA key is slow."""


class Issuer:
    """Usage: ``issuer.token(repository_id="777")``.

    ``keys`` are the published keys. ``job`` holds the claims of tokens requested over HTTP.
    """

    def __init__(self):
        self.signer = _get_default_signer()
        self.keys = [self.signer.public]
        self.request_count = 0
        self.is_unavailable = False
        self.job = {}
        issuer = self

        class Handler(BaseHTTPRequestHandler):
            def do_GET(self):
                if self.path.startswith("/mint"):  # like the token endpoint of a GitHub runner
                    query = parse_qs(urlsplit(self.path).query)
                    job = json.loads(query["job"][0]) if "job" in query else issuer.job
                    return self._send_json({"value": issuer.token(**job, aud=query["audience"][0])})
                issuer.request_count += 1
                document = {"issuer": issuer.url, "jwks_uri": f"{issuer.url}/keys"}
                return self._send_json({"keys": issuer.keys} if self.path == "/keys" else document)

            def _send_json(self, document):
                body = json.dumps(document).encode()
                self.send_response(503 if issuer.is_unavailable else 200)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

            def log_message(self, *_):
                """Suppress request logging."""

        self.server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server.server_port}"
        Thread(target=self.server.serve_forever, args=(0.02,), daemon=True).start()

    def claims(self, **claims):
        """Return currently valid claims. Pass None to omit a claim."""
        now = int(time.time())
        defaults = {
            "iss": self.url, "aud": AUDIENCE, "sub": "job", "jti": str(uuid.uuid4()),
            "iat": now, "nbf": now - 600, "exp": now + 300,
        }  # fmt: skip
        return {name: value for name, value in {**defaults, **claims}.items() if value is not None}

    def token(self, signer=None, **claims):
        return (signer or self.signer).sign(self.claims(**claims))

    def close(self):
        self.server.shutdown()
        self.server.server_close()
