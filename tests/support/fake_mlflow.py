"""A fake MLflow tracking server that serves the REST API over HTTP.

The MLflow contract tests compare it with a real server, and `make test-mlflow` runs the same tests
against both. Add a function to ``faults`` to inject a failure.
"""

import base64
import hashlib
import json
import threading
import time
import uuid
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import PurePosixPath
from urllib.parse import parse_qs, parse_qsl, unquote, urlsplit

API = "/api/2.0/mlflow/"
FILES = "/api/2.0/mlflow-artifacts/artifacts"
PRESIGNED = "/api/2.0/mlflow-artifacts/presigned/"
VERSION_ARTIFACT = "/model-versions/get-artifact"
PROXIED = "mlflow-artifacts:/"
IS_PROMPT = "mlflow.prompt.is_prompt"
PROMPTS_FILTER = f"tags.`{IS_PROMPT}` = 'true'"
REDACTED = {"source": "REDACTED-SOURCE-PATH", "run_id": "REDACTED-RUN-ID", "user_id": None}


class MlflowError(Exception):
    def __init__(self, status, code, message):
        super().__init__(message)
        self.status, self.code = status, code


def not_found(message):
    return MlflowError(404, "RESOURCE_DOES_NOT_EXIST", message)


def invalid(message):
    return MlflowError(400, "INVALID_PARAMETER_VALUE", message)


class FakeMlflow:
    """The state of one server."""

    def __init__(self):
        self.models = {}
        self.versions = {}
        self.deleted = set()
        self.runs = {}
        self.logged_models = {}
        """By model ID."""
        self.experiments = {"0": "Default"}
        self.root = PROXIED.rstrip("/")
        """The artifact root of runs and logged models, such as ``s3://models``."""
        self.files = {}
        """Keyed by path for proxied artifacts, and by URI otherwise."""
        self.has_disk = False
        """Whether the files are on the server's own disk, which gives them stable ETags."""
        self.other_apis = {}
        """Responses outside the registry API, by path: ``server-info`` or Unity Catalog."""
        self.calls = []
        self.authorizations = []
        self.faults = []
        """Functions (call, parameters) → response or None. The first response replaces the real one."""
        self.after = []
        """Functions (call, parameters) that run after a response is built and before it is sent."""
        self.lock = threading.RLock()
        self._clock = int(time.time() * 1000)
        self.server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.server.fake_mlflow = self
        self.server.daemon_threads = True
        self.thread = threading.Thread(target=self.server.serve_forever, args=(0.02,), daemon=True)
        self.thread.start()

    @property
    def url(self):
        return f"http://127.0.0.1:{self.server.server_port}"

    def stop(self):
        self.server.shutdown()
        self.server.server_close()
        self.thread.join()

    def export(self):
        """Return the server's data, for ``load`` on another server."""
        names = "models versions deleted runs logged_models experiments files has_disk _clock"
        return {name: getattr(self, name) for name in names.split()}

    def load(self, data):
        vars(self).update(data)

    def now(self):
        self._clock = max(self._clock + 1, int(time.time() * 1000))
        return self._clock

    # ── request handling ────────────────────────────────────────────────────────────────────────

    def answer(self, method, call, params):
        name = f"{method} {call}"
        if name.startswith("GET logged-models/"):
            with self.lock:
                model_id, _, rest = unquote(call.partition("/")[2]).partition("/")
                if rest:
                    return list_logged_model_artifacts(self, model_id, params)
                return get_logged_model(self, model_id)
        if name not in _CALLS:
            raise MlflowError(404, "ENDPOINT_NOT_FOUND", f"No such call: {name}")
        with self.lock:
            return _CALLS[name](self, params)

    def model(self, name):
        if name not in self.models:
            raise not_found(f"Registered Model with name={name} not found")
        return self.models[name]

    def version(self, name, number):
        if not str(number).isdigit():
            raise invalid(f"Parameter 'version' must be an integer, got '{number}'.")
        key = (name, int(number))
        if key not in self.versions or key in self.deleted:
            raise not_found(f"Model Version (name={name}, version={number}) not found")
        return self.versions[key]

    def versions_of(self, name):
        return [row for key, row in self.live_versions() if key[0] == name]

    def live_versions(self):
        return [(key, row) for key, row in self.versions.items() if key not in self.deleted]


def serialize_model(fake_mlflow, row):
    newest = {}
    for version in fake_mlflow.versions_of(row["name"]):
        newest[version["current_stage"]] = serialize_version(version)
    return without_empty(
        {
            **{key: row[key] for key in ("name", "creation_timestamp", "last_updated_timestamp")},
            "description": row["description"],
            "latest_versions": list(newest.values()),
            "tags": pairs(row["tags"]),
            "aliases": [
                {"alias": alias, "version": str(number)} for alias, number in row["aliases"].items()
            ],
        }
    )


def serialize_version(row):
    data = {**row, "version": str(row["version"]), "tags": pairs(row["tags"])}
    data.pop("model_id", None)
    return {key: value for key, value in data.items() if value not in ([], None)}


def without_empty(row):
    return {key: value for key, value in row.items() if value not in ("", [], {}, None)}


def pairs(values):
    return [{"key": key, "value": value} for key, value in values.items()]


def mapping(rows):
    return {row["key"]: row.get("value", "") for row in rows or []}


def page(rows, params, default_size, key):
    """Paginate as MLflow does: the token is an offset into the sorted list."""
    start = offset_of(params.get("page_token") or "")
    size = int(params.get("max_results") or default_size)
    items = rows[start : start + size]
    response = {key: items} if items else {}
    if start + size < len(rows):
        response["next_page_token"] = token_of(start + size)
    return response


def token_of(offset):
    return base64.b64encode(json.dumps({"offset": offset}).encode()).decode()


def offset_of(token):
    try:
        return json.loads(base64.b64decode(token))["offset"] if token else 0
    except (ValueError, KeyError, TypeError) as error:
        raise invalid("Invalid page token, could not base64-decode") from error


def parse_name(params, key="name"):
    name = params.get(key) or ""
    if not name:
        raise invalid(f"Missing value for required parameter '{key}'.")
    if "/" in name or ":" in name:
        raise invalid(f"Invalid model name '{name}'. Names cannot contain '/' or ':'.")
    return name


def filtered_name(params):
    text = (params.get("filter") or "").removesuffix(PROMPTS_FILTER).removesuffix(" AND ").strip()
    if not text:
        return None
    left, _, right = text.partition("=")
    assert left.strip() == "name", text
    return right.strip()[1:-1]


def is_searched(row, params):
    """A search returns either models or prompts."""
    return (row["tags"].get(IS_PROMPT) == "true") == (PROMPTS_FILTER in params.get("filter", ""))


def create_model(fake_mlflow, params):
    name = parse_name(params)
    if name in fake_mlflow.models:
        raise MlflowError(
            400, "RESOURCE_ALREADY_EXISTS", f"Registered Model (name={name}) already exists."
        )
    now = fake_mlflow.now()
    fake_mlflow.models[name] = {
        "name": name,
        "creation_timestamp": now,
        "last_updated_timestamp": now,
        "description": params.get("description", ""),
        "tags": mapping(params.get("tags")),
        "aliases": {},
    }
    return {"registered_model": serialize_model(fake_mlflow, fake_mlflow.models[name])}


def get_model(fake_mlflow, params):
    return {
        "registered_model": serialize_model(fake_mlflow, fake_mlflow.model(params.get("name", "")))
    }


def search_models(fake_mlflow, params):
    models = [row for _, row in sorted(fake_mlflow.models.items()) if is_searched(row, params)]
    rows = [serialize_model(fake_mlflow, row) for row in models]
    return page(rows, params, 100, "registered_models")


def rename_model(fake_mlflow, params):
    row, new = fake_mlflow.model(params["name"]), parse_name(params, "new_name")
    del fake_mlflow.models[row["name"]]
    for key in [key for key in fake_mlflow.versions if key[0] == row["name"]]:
        version = fake_mlflow.versions.pop(key)
        fake_mlflow.versions[new, key[1]] = {**version, "name": new}
        if key in fake_mlflow.deleted:
            fake_mlflow.deleted.remove(key)
            fake_mlflow.deleted.add((new, key[1]))
    fake_mlflow.models[new] = {**row, "name": new}
    return {"registered_model": serialize_model(fake_mlflow, fake_mlflow.models[new])}


def update_model(fake_mlflow, params):
    fake_mlflow.model(params["name"])["description"] = params.get("description", "")
    return get_model(fake_mlflow, params)


def delete_model(fake_mlflow, params):
    name = fake_mlflow.model(params["name"])["name"]
    del fake_mlflow.models[name]
    for key in [key for key in fake_mlflow.versions if key[0] == name]:
        del fake_mlflow.versions[key]
        fake_mlflow.deleted.discard(key)
    return {}


def set_model_tag(fake_mlflow, params):
    fake_mlflow.model(params["name"])["tags"][params["key"]] = params["value"]
    return {}


def set_alias(fake_mlflow, params):
    fake_mlflow.version(params["name"], params["version"])
    fake_mlflow.model(params["name"])["aliases"][params["alias"]] = int(params["version"])
    return {}


def delete_alias(fake_mlflow, params):
    fake_mlflow.model(params["name"])["aliases"].pop(params["alias"], None)
    return {}


def create_version(fake_mlflow, params):
    name, now = fake_mlflow.model(params["name"])["name"], fake_mlflow.now()
    number = max((key[1] for key in fake_mlflow.versions if key[0] == name), default=0) + 1
    fake_mlflow.versions[name, number] = {
        "name": name,
        "version": number,
        "creation_timestamp": now,
        "last_updated_timestamp": now,
        "current_stage": "None",
        "description": params.get("description", ""),
        "source": params["source"],
        "run_id": params.get("run_id", ""),
        "status": "READY",
        "tags": mapping(params.get("tags")),
        "run_link": params.get("run_link", ""),
    }
    return {"model_version": serialize_version(fake_mlflow.versions[name, number])}


def get_version(fake_mlflow, params):
    row = fake_mlflow.version(params["name"], params["version"])
    model_aliases = fake_mlflow.models[row["name"]]["aliases"]
    aliases = [alias for alias, number in model_aliases.items() if number == row["version"]]
    return {
        "model_version": {**serialize_version(row), **({"aliases": aliases} if aliases else {})}
    }


def search_versions(fake_mlflow, params):
    only = filtered_name(params)
    rows = [
        serialize_version(row)
        for key, row in sorted(fake_mlflow.live_versions())
        if only in (None, key[0]) and is_searched(row, params)
    ]
    return page(rows, params, 10_000, "model_versions")


def delete_version(fake_mlflow, params):
    row = fake_mlflow.version(params["name"], params["version"])
    row |= REDACTED
    aliases = fake_mlflow.models[row["name"]]["aliases"]
    for alias in [alias for alias, number in aliases.items() if number == row["version"]]:
        del aliases[alias]
    fake_mlflow.deleted.add((row["name"], row["version"]))
    return {}


def update_version(fake_mlflow, params):
    row = fake_mlflow.version(params["name"], params["version"])
    row["description"] = params.get("description", "")
    return {"model_version": serialize_version(row)}


def set_version_tag(fake_mlflow, params):
    fake_mlflow.version(params["name"], params["version"])["tags"][params["key"]] = params["value"]
    return {}


def transition(fake_mlflow, params):
    row = fake_mlflow.version(params["name"], params["version"])
    row["current_stage"] = params["stage"]
    return {"model_version": serialize_version(row)}


def download_uri(fake_mlflow, params):
    source = fake_mlflow.version(params["name"], params["version"])["source"]
    if source.startswith("models:/m-"):
        source = f"{fake_mlflow.root}/0/models/{source.removeprefix('models:/')}/artifacts"
    elif source.startswith("models:/"):  # a copy
        name, _, version = source.removeprefix("models:/").rpartition("/")
        return download_uri(fake_mlflow, {"name": name, "version": version})
    return {"artifact_uri": source}


def key_of(uri):
    return uri.removeprefix(PROXIED)


def create_experiment(fake_mlflow, params):
    key = str(len(fake_mlflow.experiments))
    fake_mlflow.experiments[key] = params["name"]
    return {"experiment_id": key}


def search_experiments(fake_mlflow, params):
    rows = [
        {"experiment_id": key, "name": name, "lifecycle_stage": "active"}
        for key, name in fake_mlflow.experiments.items()
    ]
    return page(rows, params, 1000, "experiments")


def create_run(fake_mlflow, params):
    run_id = uuid.uuid4().hex
    tags = mapping(params.get("tags"))
    fake_mlflow.runs[run_id] = {
        "info": {
            "run_uuid": run_id,
            "run_id": run_id,
            "experiment_id": params.get("experiment_id", "0"),
            "run_name": params.get("run_name", ""),
            "user_id": params.get("user_id", tags.get("mlflow.user", "")),
            "status": "RUNNING",
            "start_time": int(params.get("start_time") or fake_mlflow.now()),
            "artifact_uri": f"{fake_mlflow.root}/{params.get('experiment_id', '0')}/{run_id}/artifacts",
            "lifecycle_stage": "active",
        },
        "tags": tags,
        "params": {},
        "metrics": {},
        "history": [],
        "datasets": [],
        "outputs": [],
    }
    return {"run": serialize_run(fake_mlflow.runs[run_id])}


def serialize_run(row):
    data = without_empty(
        {
            "metrics": [serialize_metric(metric) for metric in row["metrics"].values()],
            "params": pairs(row["params"]),
            "tags": pairs(row["tags"]),
        }
    )
    inputs = {"dataset_inputs": row["datasets"]} if row["datasets"] else {}
    return {
        "info": row["info"],
        "data": data,
        "inputs": inputs,
        "outputs": without_empty({"model_outputs": row["outputs"]}),
    }


def serialize_metric(row):
    value = row["value"]
    return {
        **row,
        "value": {"Infinity": 1.7976931348623157e308, "-Infinity": -1.7976931348623157e308}.get(
            value, value
        ),
    }


def run_of(fake_mlflow, params):
    run_id = params.get("run_id", "")
    if run_id not in fake_mlflow.runs:
        raise not_found(f"Run with id={run_id} not found")
    return fake_mlflow.runs[run_id]


def get_run(fake_mlflow, params):
    return {"run": serialize_run(run_of(fake_mlflow, params))}


def search_runs(fake_mlflow, params):
    run_ids = {
        item.strip().strip("'") for item in params["filter"].partition("(")[2][:-1].split(",")
    }
    rows = [
        serialize_run(row)
        for run_id, row in fake_mlflow.runs.items()
        if run_id in run_ids and row["info"]["experiment_id"] in params["experiment_ids"]
    ]
    return page(rows, params, 1000, "runs")


def log_batch(fake_mlflow, params):
    row = run_of(fake_mlflow, params)
    row["tags"] |= mapping(params.get("tags"))
    row["params"] |= mapping(params.get("params"))
    for metric in params.get("metrics", []):
        if metric.get("model_id"):
            stored = {
                **metric,
                "run_id": params["run_id"],
                "step": int(metric["step"]),
            }
            fake_mlflow.logged_models[metric["model_id"]]["data"]["metrics"].append(stored)
        row["history"].append(
            {name: metric.get(name, 0) for name in ("key", "value", "timestamp", "step")}
        )
        stored = row["metrics"].get(metric["key"])
        if stored is None or int(stored["step"]) <= int(metric.get("step", 0)):
            row["metrics"][metric["key"]] = {
                "key": metric["key"],
                "value": metric["value"],
                "timestamp": int(metric["timestamp"]),
                "step": int(metric.get("step", 0)),
            }
    return {}


def create_logged_model(fake_mlflow, params):
    model_id = f"m-{uuid.uuid4().hex}"
    info = {
        "model_id": model_id,
        "experiment_id": params["experiment_id"],
        "name": params.get("name"),
        "source_run_id": params.get("source_run_id", ""),
        "creation_timestamp_ms": int(time.time() * 1000),
    }
    fake_mlflow.logged_models[model_id] = {
        "info": info,
        "data": {"params": params.get("params", []), "metrics": []},
    }
    return get_logged_model(fake_mlflow, model_id)


def search_logged_models(fake_mlflow, params):
    rows = [
        get_logged_model(fake_mlflow, pk)["model"]
        for pk, row in fake_mlflow.logged_models.items()
        if params["filter"] == f"source_run_id = '{row['info']['source_run_id']}'"
    ]
    return page(rows, params, 100, "models")


def get_metric_history(fake_mlflow, params):
    rows = [
        row for row in run_of(fake_mlflow, params)["history"] if row["key"] == params["metric_key"]
    ]
    return page(rows, params, 0, "metrics")  # the default size of MLflow 3.4 to 3.13


def log_outputs(fake_mlflow, params):
    run_of(fake_mlflow, params)["outputs"] += params["models"]
    return {}


def get_logged_model(fake_mlflow, model_id):
    if model_id not in fake_mlflow.logged_models:
        raise not_found(f"Logged model with ID '{model_id}' not found.")
    row = fake_mlflow.logged_models[model_id]
    return {"model": {**row, "data": without_empty(row["data"])}}


def list_logged_model_artifacts(fake_mlflow, model_id, params):
    get_logged_model(fake_mlflow, model_id)
    root = f"{fake_mlflow.root}/0/models/{model_id}/artifacts"
    return list_folder(fake_mlflow, root, params.get("artifact_directory_path", ""))


def list_run_artifacts(fake_mlflow, params):
    root = run_of(fake_mlflow, params)["info"]["artifact_uri"]
    return list_folder(fake_mlflow, root, params.get("path", ""))


def list_folder(fake_mlflow, root, folder):
    """List a folder of a run or logged model, with paths relative to its root."""
    listing = list_files(fake_mlflow, f"{key_of(root)}/{folder}".rstrip("/"))
    prefix = f"{folder}/" if folder else ""
    files = [{**entry, "path": f"{prefix}{entry['path']}"} for entry in listing.get("files", [])]
    return {"root_uri": root, **({"files": files} if files else {})}


def log_inputs(fake_mlflow, params):
    run_of(fake_mlflow, params)["datasets"] += params["datasets"]
    return {}


def update_run(fake_mlflow, params):
    row = run_of(fake_mlflow, params)
    row["info"] |= {key: params[key] for key in ("status", "end_time") if key in params}
    return {"run_info": row["info"]}


_CALLS = {
    "POST registered-models/create": create_model,
    "GET registered-models/get": get_model,
    "GET registered-models/search": search_models,
    "POST registered-models/rename": rename_model,
    "PATCH registered-models/update": update_model,
    "DELETE registered-models/delete": delete_model,
    "POST registered-models/set-tag": set_model_tag,
    "POST registered-models/alias": set_alias,
    "DELETE registered-models/alias": delete_alias,
    "POST model-versions/create": create_version,
    "GET model-versions/get": get_version,
    "GET model-versions/search": search_versions,
    "PATCH model-versions/update": update_version,
    "DELETE model-versions/delete": delete_version,
    "POST model-versions/set-tag": set_version_tag,
    "POST model-versions/transition-stage": transition,
    "GET model-versions/get-download-uri": download_uri,
    "POST experiments/create": create_experiment,
    "GET experiments/search": search_experiments,
    "POST logged-models": create_logged_model,
    "POST logged-models/search": search_logged_models,
    "GET metrics/get-history": get_metric_history,
    "POST runs/outputs": log_outputs,
    "POST runs/create": create_run,
    "GET artifacts/list": list_run_artifacts,
    "GET runs/get": get_run,
    "POST runs/search": search_runs,
    "POST runs/log-batch": log_batch,
    "POST runs/log-inputs": log_inputs,
    "POST runs/update": update_run,
}


def list_files(fake_mlflow, folder):
    entries = {}
    prefix = f"{folder}/" if folder else ""
    for path, content in fake_mlflow.files.items():
        if path.startswith(prefix):
            first, _, rest = path.removeprefix(prefix).partition("/")
            entries[first] = (
                {"path": first, "is_dir": True}
                if rest
                else {"path": first, "is_dir": False, "file_size": len(content)}
            )
    return {"files": [entries[name] for name in sorted(entries)]} if entries else {}


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True  # or each body waits 40 ms on a reused connection

    @property
    def fake_mlflow(self):
        return self.server.fake_mlflow

    def log_message(self, *args):
        pass

    def handle_any(self):
        parts = urlsplit(self.path)
        body = self.rfile.read(int(self.headers.get("content-length") or 0))
        if parts.path.startswith(API):
            self.api(parts, body)
        elif parts.path.startswith(FILES):
            self.artifact(parts, body)
        elif parts.path.startswith(PRESIGNED):
            path = unquote(parts.path.removeprefix(PRESIGNED))
            if not self.inject_fault("presigned", {"path": path}):
                self.send_body(501, b'{"error_code": "NOT_IMPLEMENTED"}')
        elif parts.path == "/get-artifact":
            params = dict(parse_qsl(parts.query))
            root = key_of(run_of(self.fake_mlflow, params)["info"]["artifact_uri"])
            self.artifact(parts._replace(path=f"{root}/{params['path']}"), body)
        elif parts.path == VERSION_ARTIFACT:
            self.file_of_version(dict(parse_qsl(parts.query)))
        elif parts.path in self.fake_mlflow.other_apis:
            self.send_body(200, json.dumps(self.fake_mlflow.other_apis[parts.path]).encode())
        else:
            self.send_body(404, b"Not Found", "text/plain")

    do_GET = do_HEAD = do_POST = do_PATCH = do_DELETE = do_PUT = handle_any  # noqa: N815 -- http.server's names

    def api(self, parts, body):
        call = parts.path.removeprefix(API)
        params = {key: values[-1] for key, values in parse_qs(parts.query).items()}
        if body:
            params |= json.loads(body)
        self.fake_mlflow.calls.append((call, params))
        self.fake_mlflow.authorizations.append(self.headers.get("authorization"))
        if self.inject_fault(call, params):
            return
        try:
            status, response = 200, self.fake_mlflow.answer(self.command, call, params)
        except MlflowError as error:
            status, response = error.status, {"error_code": error.code, "message": str(error)}
        for callback in list(self.fake_mlflow.after):
            callback(call, params)
        self.send_body(status, json.dumps(response, indent=2).encode())

    def artifact(self, parts, body):
        path = unquote(parts.path.removeprefix(FILES)).strip("/")
        self.fake_mlflow.calls.append(("artifacts", path or parts.query))
        if self.inject_fault("artifacts", {"path": path}):
            return
        files = self.fake_mlflow.files
        if self.command == "PUT":
            files[path] = body
            self.send_body(200, b"{}")
        elif not path:
            folder = parse_qs(parts.query).get("path", [""])[0]
            listing = list_files(self.fake_mlflow, str(PurePosixPath(folder)))
            self.send_body(200, json.dumps(listing).encode())
        elif path in files:
            self.send_body(200, files[path], "application/octet-stream")
        else:
            message = f"No such artifact: '{path}'"
            response = {"error_code": "RESOURCE_DOES_NOT_EXIST", "message": message}
            self.send_body(404, json.dumps(response).encode())

    def file_of_version(self, params):
        self.fake_mlflow.calls.append(("file" if self.command == "GET" else "file headers", params))
        if self.inject_fault("file", params):
            return
        try:
            root = download_uri(self.fake_mlflow, params)["artifact_uri"]
        except MlflowError as error:
            response = {"error_code": error.code, "message": str(error)}
            self.send_body(error.status, json.dumps(response).encode())
            return
        content = self.fake_mlflow.files.get(f"{key_of(root)}/{params['path']}")
        if content is None:
            # MLflow reports a failure of the artifact store's client as an internal error.
            response = {
                "error_code": "INTERNAL_ERROR",
                "message": f"No such file: {params['path']}",
            }
            self.send_body(500, json.dumps(response).encode())
        else:
            # For a file that is not on its own disk, MLflow sends the ETag of a temporary copy.
            etag = (
                hashlib.sha256(content).hexdigest()
                if self.fake_mlflow.has_disk
                else uuid.uuid4().hex
            )
            self.send_body(200, content, "application/octet-stream", etag=f'"{etag}"')

    def inject_fault(self, call, params):
        for fault in list(self.fake_mlflow.faults):
            override = fault(call, params)
            if override == "close":
                self.close_connection = True
                self.connection.close()
                return True
            if override is not None:
                self.send_body(*override)
                return True
        return False

    def send_body(self, status, content, kind="application/json", location="", etag=""):
        self.send_response(status)
        if etag:
            self.send_header("etag", etag)
        if location:
            self.send_header("location", location)
        self.send_header("content-type", kind)
        self.send_header("content-length", str(len(content)))
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(content)
