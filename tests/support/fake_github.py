"""A simulated GitHub Enterprise Server with one App, on loopback.

tests/vendor/github/operations.json is an extract of GitHub's OpenAPI description
(github.com/github/rest-api-description, as published in @octokit/openapi 24.0.0). Every path, query
parameter, request body and response field is checked against it. Other rules cite docs.github.com.
"""

import hmac
import json
import re
import threading
from datetime import timedelta
from functools import cache
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import parse_qsl, urlsplit

import jsonschema
import jwt
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import rsa
from django.utils import timezone

OPERATIONS = json.loads((Path(__file__).parents[1] / "vendor/github/operations.json").read_text())
APP_ID, INSTALLATION_ID, WEBHOOK_SECRET = 4711, 9, "webhook-secret-of-the-app"
# "Permissions required for GitHub Apps"
REQUIRED = {
    "actions/review-custom-gates-for-run": ("deployments", "write"),
    "actions/get-workflow-run": ("actions", "read"),
    "actions/create-workflow-dispatch": ("actions", "write"),
    "actions/list-workflow-runs": ("actions", "read"),
    "repos/list-deployments": ("deployments", "read"),
    "repos/create-deployment": ("deployments", "write"),
    "repos/list-deployment-statuses": ("deployments", "read"),
    "repos/create-deployment-status": ("deployments", "write"),
    "repos/create-commit-status": ("statuses", "write"),
    "repos/compare-commits-with-basehead": ("contents", "read"),
    "pulls/list": ("pull_requests", "read"),
    "issues/get": ("issues", "read"),
}


def get_private_key(name="app"):
    """Return a PEM private key and its public key."""
    return _generate_key(name)


@cache
def _generate_key(_name):
    key = rsa.generate_private_key(public_exponent=65537, key_size=2048)
    formats = (serialization.Encoding.PEM, serialization.PrivateFormat.TraditionalOpenSSL)
    return key.private_bytes(*formats, serialization.NoEncryption()).decode(), key.public_key()


def sign(body, secret=WEBHOOK_SECRET):
    return f"sha256={hmac.digest(secret.encode(), body, 'sha256').hex()}"


def _allows(granted, name, level):
    return name == "metadata" or granted.get(name) in {level, "write"}


class Rejected(Exception):
    """An error response: the status and the message."""


class FakeGitHub:
    """``responses`` holds fixed responses by operation ID, and ``calls`` the accepted requests."""

    def __init__(self):
        self.repositories = {"acme/payments": 7}
        self.permissions = dict.fromkeys(("actions", "contents", "issues", "pull_requests"), "read")
        self.permissions |= {"deployments": "write", "statuses": "write"}
        self.token_lifetime = timedelta(hours=1)
        self.loses_response_to = set()
        """Operations whose next call takes effect, but gets a proxy's 502."""
        self.limit_resets_at = None
        """The Unix time until which installation tokens have no requests left."""
        self.tokens, self.pending, self.deliveries, self.calls = {}, set(), [], []
        self.responses = {"repos/get": {"id": 7}, "pulls/list": [], "repos/list-deployments": []}
        self.responses["actions/create-workflow-dispatch"] = {"workflow_run_id": 5001}
        self.show_job("waiting")
        self.server = ThreadingHTTPServer(("127.0.0.1", 0), self._build_handler())
        self.url = f"http://127.0.0.1:{self.server.server_address[1]}"
        self.api_url = f"{self.url}/api/v3"
        threading.Thread(target=self.server.serve_forever, args=(0.01,), daemon=True).start()

    def stop(self):
        self.server.shutdown()
        self.server.server_close()

    def received(self, operation):
        """Return the bodies of the accepted calls of an operation."""
        return [body for name, body in self.calls if name == operation]

    def start_job(self, commit, environment="staging", repository="acme/payments", run=5001):
        """Let a job wait for the App, and return its ``deployment_protection_rule`` event."""
        self.pending.add((repository, str(run), environment))
        callback = f"/repos/{repository}/actions/runs/{run}/deployment_protection_rule"
        return {
            "action": "requested",
            "environment": environment,
            "deployment_callback_url": f"{self.api_url}{callback}",
            "deployment": {"id": run * 100 + len(self.pending), "sha": commit, "payload": {}},
            "repository": {
                "id": self.repositories[repository],
                "html_url": f"{self.url}/{repository}",
            },
            "installation": {"id": INSTALLATION_ID},
        }

    def show_job(self, *states, conclusion=None):
        """Set the statuses of a job's deployment, and its run's conclusion if that has ended."""
        run = {"status": "completed" if conclusion else "in_progress", "conclusion": conclusion}
        self.responses["actions/get-workflow-run"] = run
        self.responses["repos/list-deployment-statuses"] = [{"state": state} for state in states]

    def log_delivery(self, payload, status_code, *, guid=None, age=timedelta()):
        number = len(self.deliveries) + 1
        self.deliveries.append(
            {
                "id": number,
                "guid": guid or f"guid-{number}",
                "event": "deployment_protection_rule",
                "delivered_at": f"{timezone.now() - age:%Y-%m-%dT%H:%M:%SZ}",
                "status": "OK" if status_code == 200 else "failed to connect to host",
                "status_code": status_code,
                "request": {"headers": {}, "payload": payload},
            }
        )

    def _build_handler(self):
        github = self

        class Handler(BaseHTTPRequestHandler):
            def respond(self):
                raw = self.rfile.read(int(self.headers.get("content-length") or 0))
                token = self.headers.get("authorization", "").removeprefix("Bearer ")
                headers = {}
                try:
                    status, data = github._handle(self.command, self.path, token, raw, headers)
                except Rejected as error:
                    status, data = error.args[0], {"message": error.args[1]}
                content = b"" if status == 204 else json.dumps(data).encode()
                self.send_response(status)
                for name, value in {**headers, "content-length": str(len(content))}.items():
                    self.send_header(name, value)
                self.end_headers()
                self.wfile.write(content)

            do_GET = do_POST = respond  # noqa: N815 -- http.server's names

            def log_message(self, *args):
                pass

        return Handler

    def _handle(self, method, target, token, raw, headers):
        url, body = urlsplit(target), json.loads(raw) if raw else None
        for route, operation in OPERATIONS.items():  # noqa: B007 -- used after the loop
            pattern = re.sub(r"\{(\w+)\}", r"(?P<\1>[^/]+)", route.replace(" ", " /api/v3"))
            if match := re.fullmatch(pattern, f"{method} {url.path}"):
                break
        else:
            raise Rejected(404, "Not Found")
        name, query = operation["id"], dict(parse_qsl(url.query))
        assert query.keys() <= set(operation["query"])
        if not jsonschema.Draft4Validator(operation.get("body", {})).is_valid(body):
            raise Rejected(422, "Invalid request")
        params = {**match.groupdict(), **query}
        params["name"] = f"{params.get('owner')}/{params.get('repo')}"
        if name.startswith("apps/"):
            self._check_jwt(token)
        else:
            self._check_token(token, name, params["name"])
            if self.limit_resets_at:  # "Rate limits for the REST API": no Retry-After
                headers["x-ratelimit-remaining"] = "0"
                headers["x-ratelimit-reset"] = str(self.limit_resets_at)
                raise Rejected(403, "API rate limit exceeded for installation")
        data = self.responses.get(name)
        if data is None:
            data = self._run(name, params, body, headers)
        for item in data if isinstance(data, list) else [data]:
            assert item.keys() <= set(operation["fields"]), name
        self._accept(name, body)
        return operation["status"], data

    def _accept(self, name, body):
        self.calls.append((name, body))
        if name in self.loses_response_to:
            self.loses_response_to.remove(name)
            raise Rejected(502, "Bad Gateway")

    def _check_jwt(self, token):
        # "Generating a JSON Web Token (JWT) for a GitHub App": RS256, at most ten minutes.
        try:
            claims = jwt.decode(
                token, jwt.Key.load(get_private_key()[1], "RS256"), issuer=str(APP_ID)
            )
        except jwt.PyJWTError as error:
            raise Rejected(401, "A JSON web token could not be decoded") from error
        if claims["exp"] > timezone.now().timestamp() + 600:
            raise Rejected(401, "'Expiration time' claim ('exp') is too far in the future")

    def _check_token(self, token, operation, repository):
        # "Generating an installation access token": it expires, and covers only what was requested.
        names, permissions, expires_at = self.tokens.get(token, ((), {}, timezone.now()))
        if expires_at <= timezone.now():
            raise Rejected(401, "Bad credentials")
        if repository not in names:
            raise Rejected(404, "Not Found")
        if not _allows(permissions, *REQUIRED.get(operation, ("metadata", "read"))):
            raise Rejected(403, "Resource not accessible by integration")

    def _run(self, operation, params, body, headers):
        match operation:
            case "apps/get-authenticated" | "apps/get-installation":
                data = {"permissions": self.permissions, "events": ["deployment_protection_rule"]}
            case "apps/create-installation-access-token":
                data = self._create_token(body)
            case "apps/list-webhook-deliveries":
                data = self._list_deliveries(params, headers)
            case "apps/get-webhook-delivery":
                data = self.deliveries[int(params["delivery_id"]) - 1]
            case _:
                data = self._run_in_repository(operation, params, body)
        return data

    def _run_in_repository(self, operation, params, body):
        if operation == "apps/get-repo-installation":
            if params["name"] not in self.repositories:
                raise Rejected(404, "Not Found")
            return {"id": INSTALLATION_ID}
        if operation == "actions/review-custom-gates-for-run":
            job = (params["name"], params["run_id"], body["environment_name"])
            if job not in self.pending:
                raise Rejected(422, "No pending deployment requests to approve or reject")
            if "state" in body:
                self.pending.remove(job)
        return {"id": 1} if operation == "repos/create-deployment" else {}

    def _create_token(self, body):
        found = {
            name: number
            for name, number in self.repositories.items()
            if number in body.get("repository_ids", ())
            or name.partition("/")[2] in body.get("repositories", ())
        }
        # The token "cannot be granted access to repositories" or permissions beyond the App's.
        permissions = body["permissions"]
        if not found or not all(_allows(self.permissions, *item) for item in permissions.items()):
            raise Rejected(422, "The permissions or repositories requested are not granted")
        token, expires_at = f"ghs_{len(self.calls)}", timezone.now() + self.token_lifetime
        self.tokens[token] = (found, permissions, expires_at)
        return {
            "token": token,
            "expires_at": f"{expires_at:%Y-%m-%dT%H:%M:%SZ}",
            "repositories": [{"id": number, "full_name": name} for name, number in found.items()],
        }

    def _list_deliveries(self, params, headers):
        # "Using pagination in the REST API": 30 by default, 100 at most, and a Link header.
        start = int(params.get("cursor", "v1_0").removeprefix("v1_"))
        end = start + min(int(params.get("per_page", 30)), 100)
        if end < len(self.deliveries):
            headers["link"] = f'<{self.api_url}/app/hook/deliveries?cursor=v1_{end}>; rel="next"'
        rows = self.deliveries[::-1][start:end]
        return [{name: value for name, value in row.items() if name != "request"} for row in rows]
