"""A simulated Databricks workspace in front of an open source MLflow server, which holds the data.

The routes are those that MLflow 3.19 and databricks-sdk 0.156.0 call. No real workspace was compared:
the error texts and the order of privilege checks are assumptions.
"""

import hashlib
import itertools
import random
import re
import time
import uuid
from urllib.parse import quote

from werkzeug.wrappers import Response

from tests.support.mlflow_upstream import HOSTED, LoopbackServer, Upstream, json_response

WORKSPACE = "https://dbc-a1b2c3d4-e5f6.cloud.databricks.com"
TOKEN = "dapi-test-token"
CLIENT_ID, CLIENT_SECRET = "7f3c9a52-1111-4222-8333-444455556666", "dose-test-secret"
OAUTH_SECRET = f"{CLIENT_ID}:{CLIENT_SECRET}"
REGISTRY = "/api/2.0/mlflow/unity-catalog/"
CATALOG = "/api/2.1/unity-catalog/"
FILES = "/api/2.0/fs/"
_MODEL_FIELDS = ("name", "creation_timestamp", "last_updated_timestamp", "user_id", "description")
_VERSION_FIELDS = (*_MODEL_FIELDS, "version", "source", "run_id", "status")
_STORAGE_HEADER = {"name": "x-ms-version", "value": "2020-04-08"}


class Refusal(Exception):
    def __init__(self, status, code, message):
        self.response = json_response({"error_code": code, "message": message}, status)


def pick(row, fields):
    return {name: row[name] for name in fields if row.get(name)}


class FakeDatabricks:
    """Add a function to ``rules`` to replace the response to a request.

    Attributes:
        revoked: pairs such as ``("EXECUTE", "prod.risk.churn")``. The others are USE CATALOG,
            USE SCHEMA, OWNER, APPLY TAG, and CAN READ on ``experiments``.
        browsable: whether searches also list the models that the account cannot read.
        unbound: catalogs that the workspace reports as missing.
        statuses: replaces READY for a model's name and version.
    """

    def __init__(self, upstream_url, metastore_id="metastore-1"):
        self.upstream, self.metastore_id = Upstream(upstream_url), metastore_id
        self.tokens, self.rules, self.revoked = {TOKEN}, [], set()
        self.browsable, self.unbound, self.statuses = False, set(), {}
        self.creator = ""
        self.page_size, self.has_download_urls = 1000, True
        self._pages, self._grants, self._times = {}, {}, {}
        self._clock = itertools.count(int(time.time() * 1000))
        self._random = random.Random(7)
        self.server = LoopbackServer(self.respond)
        self.storage = LoopbackServer(self._serve_storage)
        self.url, self.seen = self.server.url, self.server.seen

    def stop(self):
        self.server.stop()
        self.storage.stop()
        self.upstream.http.close()

    def respond(self, request):
        for rule in list(self.rules):
            if (response := rule(request)) is not None:
                return response
        try:
            answer = self._route(request)
        except Refusal as refusal:
            return refusal.response
        return json_response(answer) if isinstance(answer, dict) else answer

    def _route(self, request):
        path = request.path
        if path.startswith(("/oidc/", "/.well-known/")):
            return self._serve_oauth(request)
        if request.headers.get("Authorization", "").removeprefix("Bearer ") not in self.tokens:
            raise Refusal(403, 403, "Invalid access token.")
        if path.startswith(REGISTRY):
            values = {**request.args, **(request.get_json(silent=True) or {})}
            return self._serve_registry(f"{request.method} {path.removeprefix(REGISTRY)}", values)
        if path.startswith(CATALOG):
            return self._serve_catalog(*path.removeprefix(CATALOG).split("/"))
        if path.startswith(FILES):
            return self._serve_files(request, *path.removeprefix(FILES).partition("/")[::2])
        if re.match(r"/api/2.0/mlflow/(runs/get|logged-models|metrics/get-history)", path):
            self._require("CAN READ", "experiments")
            return self.upstream.forward(request)
        raise Refusal(404, "ENDPOINT_NOT_FOUND", f"No API found for {request.method} {path}.")

    def _serve_oauth(self, request):
        if request.path == "/.well-known/databricks-config":
            return {"oidc_endpoint": f"{self.url}/oidc"}
        if request.path != "/oidc/v1/token":
            base = f"{self.url}/oidc/v1"
            return {
                "authorization_endpoint": f"{base}/authorize",
                "token_endpoint": f"{base}/token",
            }
        client = request.authorization
        is_client = client and (client.username, client.password) == (CLIENT_ID, CLIENT_SECRET)
        if not is_client or request.form.to_dict() != {
            "grant_type": "client_credentials",
            "scope": "all-apis",
        }:
            return json_response({"error": "invalid_client"}, 401)
        self.tokens.add(token := f"oauth-{uuid.uuid4().hex}")
        return {"access_token": token, "token_type": "Bearer", "expires_in": 3600}

    # ── privileges ──────────────────────────────────────────────────────────────────────────────

    def _require(self, privilege, name):
        if (privilege, name) in self.revoked:
            raise Refusal(403, "PERMISSION_DENIED", f"User does not have {privilege} on '{name}'.")

    def _require_path(self, name):
        """Check the catalog, the schema and the model, as far as the name goes."""
        parts = name.split(".")
        if parts[0] in self.unbound:
            raise Refusal(404, "RESOURCE_DOES_NOT_EXIST", f"Catalog '{parts[0]}' does not exist.")
        for depth, privilege in enumerate(("USE CATALOG", "USE SCHEMA", "EXECUTE")[: len(parts)]):
            self._require(privilege, ".".join(parts[: depth + 1]))

    def _is_listed(self, name):
        try:
            self._require_path(name)
        except Refusal:
            return self.browsable
        return name.count(".") == 2

    def _serve_catalog(self, kind, name=""):
        if kind == "current-metastore-assignment" and self.metastore_id:
            return {"metastore_id": self.metastore_id, "workspace_id": 1}
        if kind not in {"catalogs", "schemas"}:
            raise Refusal(404, "ENDPOINT_NOT_FOUND", "No API found.")
        self._require_path(name)
        return {"full_name": name}

    # ── registry ────────────────────────────────────────────────────────────────────────────────

    def _call(self, method, endpoint, **values):
        options = {"params": values} if method == "GET" else {"json": values}
        answer = self.upstream.http.request(method, f"/api/2.0/mlflow/{endpoint}", **options)
        document = answer.json()
        if not answer.is_success:
            raise Refusal(answer.status_code, document["error_code"], document["message"])
        return document

    def _serve_registry(self, call, values):
        method, endpoint = call.split()
        if endpoint.endswith("artifact-repository-enabled"):
            return {"is_databricks_sdk_models_artifact_repository_enabled": True}
        if endpoint == "model-versions/emit-lineage":
            return {}
        if endpoint.endswith("/search"):
            return self._search(endpoint, values)
        if values["name"].count(".") != 2:
            raise Refusal(400, "INVALID_PARAMETER_VALUE", "Use a three-level name.")
        name = values["name"] = values["name"].lower()
        self._require_path(name)
        if "alias" in values:
            values["alias"] = values["alias"].lower()
        return (
            self._read(endpoint, values)
            if method == "GET"
            else self._write(method, endpoint, values)
        )

    def _read(self, endpoint, values):
        if endpoint == "registered-models/get":
            row = self._call("GET", endpoint, **values)["registered_model"]
            return {"registered_model": pick(row, (*_MODEL_FIELDS, "aliases", "tags"))}
        if endpoint == "model-versions/get-download-uri":
            return {"artifact_uri": f"s3://metastore/{values['name']}/{values['version']}"}
        row = self._call("GET", endpoint, **values)["model_version"]
        return {"model_version": self._describe_version(row)}

    def _write(self, method, endpoint, values):
        is_alias = endpoint == "registered-models/alias"
        self._require("OWNER" if is_alias else "APPLY TAG", values["name"])
        if re.search(r"[.,=/:-]", values.get("key", "")) or len(values.get("value", "")) > 1000:
            raise Refusal(400, "INVALID_PARAMETER_VALUE", "The tag's key or value is not valid.")
        return self._call(method, endpoint, **values)

    def _summarize_version(self, row):
        status = self.statuses.get((row["name"], int(row["version"])), row["status"])
        return pick({**row, "status": status, "user_id": self.creator}, _VERSION_FIELDS)

    def _describe_version(self, row):
        version = self._summarize_version(row) | pick(row, ["tags"])
        version["aliases"] = [
            {"alias": alias, "version": row["version"]} for alias in row.get("aliases", [])
        ]
        if match := re.search(r"m-[0-9a-f]{32}", row["source"]):
            data = self._call("GET", f"logged-models/{match[0]}")["model"].get("data", {})
            version["model_id"] = match[0]
            version["model_metrics"] = data.get("metrics", [])
            version["model_params"] = [
                {"name": pair["key"], "value": pair["value"]} for pair in data.get("params", [])
            ]
        return version

    def _search(self, endpoint, values):
        """Return shuffled rows without aliases or tags. The second page is always empty."""
        key = endpoint.partition("/")[0].replace("-", "_")
        if token := values.get("page_token"):
            pages = self._pages[token]
        else:
            rows = self._find_rows(endpoint, values)
            self._random.shuffle(rows)
            size = min(self.page_size, int(values.get("max_results", 100)))
            first, *rest = [rows[start : start + size] for start in range(0, len(rows) or 1, size)]
            pages = [first, [], *rest]
        page = {key: pages[0]} if pages[0] else {}
        if pages[1:]:
            page["next_page_token"] = uuid.uuid4().hex
            self._pages[page["next_page_token"]] = pages[1:]
        return page

    def _find_rows(self, endpoint, values):
        if "order_by" in values:
            raise Refusal(400, "INVALID_PARAMETER_VALUE", "order_by is not supported.")
        if endpoint == "registered-models/search":
            rows = self._call("GET", endpoint, max_results=1000).get("registered_models", [])
            return [pick(row, _MODEL_FIELDS) for row in rows if self._is_listed(row["name"])]
        match = re.fullmatch(r"name ?= ?'([^']+)'", values.get("filter", ""))
        if match is None:
            raise Refusal(400, "INVALID_PARAMETER_VALUE", "Use the filter name='model_name'.")
        self._require_path(match[1])
        found = self._call("GET", endpoint, filter=f'name="{match[1]}"', max_results=10_000)
        return [self._summarize_version(row) for row in found.get("model_versions", [])]

    # ── files ───────────────────────────────────────────────────────────────────────────────────

    def _locate(self, path):
        """Return the upstream's path for ``/Models/CATALOG/SCHEMA/MODEL/N/…``."""
        _, catalog, schema, model, number, *rest = path.strip("/").split("/")
        name = f"{catalog}.{schema}.{model}"
        self._require_path(name)
        found = self._call("GET", "model-versions/get-download-uri", name=name, version=number)
        return "/".join([found["artifact_uri"].removeprefix(HOSTED), *rest])

    def _serve_files(self, request, kind, path):
        if kind == "create-download-url":
            if not self.has_download_urls:
                raise Refusal(403, "PERMISSION_DENIED", "Presigned URLs API is not enabled.")
            self._grants[grant := uuid.uuid4().hex] = self._locate(request.args["path"])
            url = f"{self.storage.url}{quote(request.args['path'])}?sig={grant}"
            return {"url": url, "headers": [_STORAGE_HEADER]}
        location = self._locate(path)
        if kind == "files":
            return self._send_file(location)
        rows = self.upstream.list_folder(location)
        if not rows:
            raise Refusal(404, "NOT_FOUND", "The directory being accessed is not found.")
        start = int(request.args.get("page_token", 0))
        entries = [self._describe_entry(row, path, location) for row in rows[start : start + 2]]
        more = {"next_page_token": str(start + 2)} if rows[start + 2 :] else {}
        return {"contents": entries, **more}

    def _describe_entry(self, row, folder, location):
        entry = {"name": row["path"], "path": f"/{folder.strip('/')}/{row['path']}"}
        if row.get("is_dir"):
            return {**entry, "path": f"{entry['path']}/", "is_directory": True}
        content = self.upstream.read(f"{location}/{row['path']}")
        modified = self._times.setdefault(hashlib.sha256(content).digest(), next(self._clock))
        return {
            **entry,
            "is_directory": False,
            "file_size": len(content),
            "last_modified": modified,
        }

    def _send_file(self, location):
        content = self.upstream.read(location)
        if content is None:
            return json_response({"error_code": "NOT_FOUND", "message": "No such file."}, 404)
        return Response(content, headers={"Last-Modified": "Tue, 05 Jan 2027 10:00:00 GMT"})

    def _serve_storage(self, request):
        location = self._grants.get(request.args.get("sig"))
        if location is None or _STORAGE_HEADER["name"] not in request.headers:
            return Response("<Error>AuthenticationFailed</Error>", 403)
        return self._send_file(location)
