"""Fakes of the tools that start training runs and deployment jobs, following their documented APIs.

Each is an HTTP server on loopback. Every request that starts a run consumes one entry of
``faults``: ``500`` and ``html`` respond without starting it, ``lost`` starts it and drops the
connection, ``500-after`` starts it and responds with 500, and ``hang`` starts it and never
responds. A fault can also be a response tuple.
"""

import base64
import json
import threading
import time
from datetime import UTC, datetime
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qsl, urlsplit

PAGE = "<!DOCTYPE html><html><title>Sign in</title><body>Sign in</body></html>"
NOW = datetime.now


def stamp(timestamp=None):
    return (timestamp or NOW(UTC)).strftime("%Y-%m-%dT%H:%M:%SZ")


class FakeTrainingTool:
    """Base class. ``started`` lists the started runs in order, ``calls`` the (method, path) pairs."""

    path = "/"
    secret = "s3cret"
    id_input, id_variable = "gatehouse_retraining_request", "GATEHOUSE_RETRAINING_REQUEST"

    def __init__(self):
        self.started, self.calls, self.faults = [], [], []
        self.released = threading.Event()
        self.next = 41
        tool = self

        class Handler(BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"
            disable_nagle_algorithm = True  # or each body waits 40 ms on a reused connection

            def do_GET(self):
                tool.handle(self)

            def do_POST(self):
                tool.handle(self)

            def log_message(self, *args):
                pass

        self.server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.server.daemon_threads = True
        threading.Thread(target=self.server.serve_forever, args=(0.02,), daemon=True).start()

    def for_deployments(self):
        """Declare the inputs of the generated pipeline."""
        self.id_input, self.id_variable = "dispatch_id", "GATEHOUSE_DISPATCH_ID"
        self.inputs = {"request", "environment", "dispatch_id"}
        self.declared = {f"GATEHOUSE_{name.upper()}" for name in self.inputs}
        return self

    def on_start(self, run, inputs):
        """Replace this to execute a run of GitHub or GitLab."""

    @property
    def url(self):
        return f"http://127.0.0.1:{self.server.server_address[1]}"

    @property
    def address(self):
        return f"{self.url}{self.path}"

    def stop(self):
        self.released.set()
        self.server.shutdown()
        self.server.server_close()

    def handle(self, http):
        parts = urlsplit(http.path)
        length = int(http.headers.get("content-length") or 0)
        body = http.rfile.read(length)
        self.calls.append((http.command, parts.path))
        headers = {key.lower(): value for key, value in http.headers.items()}
        fault = override = ""
        if self.is_start_request(http.command, parts.path) and self.faults:
            fault = self.faults.pop(0)
        if isinstance(fault, tuple):
            fault, override = "", fault
        if override:
            answer = override
        elif fault in {"500", "html", "redirect", "429"}:
            answer = {
                "500": (500, {"message": "boom"}),
                "html": (200, PAGE),
                "redirect": (302, "", {"location": f"{self.url}/elsewhere"}),
                "429": (429, {"message": "slow down"}),
            }[fault]
        else:
            params = dict(parse_qsl(parts.query))
            answer = self.answer(http.command, parts.path, params, headers, body)
        if fault == "500-after":
            answer = (500, {"message": "boom"})
        if fault == "hang":
            self.released.wait(60)
        if fault in {"lost", "hang"}:
            http.close_connection = True
            return
        self.send(http, *answer)

    def send(self, http, status, body="", headers=None):
        is_page = isinstance(body, str)
        content = (body if is_page else json.dumps(body)).encode()
        http.send_response(status)
        kind = "text/html;charset=utf-8" if is_page else "application/json"
        sent = {"content-type": kind, "content-length": str(len(content)), **(headers or {})}
        for name, value in sent.items():
            http.send_header(name, value)
        http.end_headers()
        http.wfile.write(content)

    def number(self):
        self.next += 1
        return self.next

    def is_start_request(self, method, path):
        return method == "POST"


def basic(pair):
    return f"Basic {base64.b64encode(pair.encode()).decode()}"


class Airflow(FakeTrainingTool):
    """Version 3 serves /api/v2 and issues tokens. Version 2 serves /api/v1 with basic auth."""

    secret = "robot:pass"

    def __init__(self, version=3):
        super().__init__()
        self.version = version
        self.path = f"/api/v{version - 1}/dags/train_credit"
        self.runs = {}

    def is_start_request(self, method, path):
        return method == "POST" and path.endswith("/dagRuns")

    def state(self, state):
        for run in self.runs.values():
            run["state"] = state

    def answer(self, method, path, params, headers, body):
        if path == "/auth/token" and self.version == 3:
            good = json.loads(body) == {"username": "robot", "password": "pass"}
            given = (201, {"access_token": "jwt-1"})
            return given if good else (401, {"detail": "Invalid credentials"})
        expected = "Bearer jwt-1" if self.version == 3 else basic(self.secret)
        if headers.get("authorization") != expected:
            return 401, {"detail": "Unauthorized"}
        if not path.startswith(f"/api/v{self.version - 1}/"):
            return 404, {"error": "/api/v1 has been removed in Airflow 3"}
        if not path.startswith(self.path):
            return 404, {"detail": "DAG with dag_id: 'other' not found"}
        if method == "POST":
            return self.make(json.loads(body))
        run = self.runs.get(path.rpartition("/")[2])
        return (200, run) if run else (404, {"detail": "The DagRun was not found"})

    def make(self, params):
        known = {"dag_run_id", "conf"} | ({"logical_date"} if self.version == 3 else set())
        if self.version == 3 and "logical_date" not in params:
            missing = {"type": "missing", "loc": ["body", "logical_date"], "msg": "Field required"}
            return 422, {"detail": [missing]}
        if params.keys() - known:
            return 422, {"detail": [{"msg": "Extra inputs are not permitted"}]}
        if params["dag_run_id"] in self.runs:
            return 409, {"detail": {"reason": "Unique constraint violation"}}
        run = {"dag_run_id": params["dag_run_id"], "conf": params["conf"], "state": "queued"}
        self.runs[params["dag_run_id"]] = run
        self.started.append(params["conf"]["gatehouse_retraining_request"])
        return 200, run


class GitHub(FakeTrainingTool):
    """``run_name``: titles include the request ID. Older servers do not return run details."""

    path = "/repos/acme/credit/actions/workflows/train.yml"

    def __init__(self):
        super().__init__()
        self.run_name, self.names_runs = True, True
        self.knows_details = True
        self.inputs = {"gatehouse_retraining_request", "gatehouse_model", "data"}
        self.runs = []

    def answer(self, method, path, params, headers, body):
        if headers.get("authorization") != f"Bearer {self.secret}":
            return 401, {"message": "Bad credentials", "status": "401"}
        if path == f"{self.path}/dispatches" and method == "POST":
            return self.dispatch(json.loads(body))
        if path == f"{self.path}/runs":
            since = params["created"].removeprefix(">=")
            runs = [
                run
                for run in self.runs
                if run["event"] == params["event"] and run["created_at"] >= since
            ]
            page = list(reversed(runs))[: int(params["per_page"])]
            return 200, {"total_count": len(runs), "workflow_runs": page}
        if path.startswith(f"{self.path.partition('/workflows/')[0]}/runs/"):
            number = path.rpartition("/")[2]
            matches = [run for run in self.runs if str(run["id"]) == number]
            return (200, matches[0]) if matches else (404, {"message": "Not Found"})
        return 404, {"message": "Not Found", "status": "404"}

    def dispatch(self, params):
        if "return_run_details" in params and not self.knows_details:
            return 422, {
                "message": 'Invalid request.\n\n"return_run_details" is not a permitted key.'
            }
        if params["ref"] != "main":
            return 422, {"message": f"No ref found for: {params['ref']}"}
        if unknown := sorted(params["inputs"].keys() - self.inputs):
            return 422, {"message": f"Unexpected inputs provided: {json.dumps(unknown)}"}
        run = self.run(params["inputs"][self.id_input])
        self.started.append(params["inputs"][self.id_input])
        self.on_start(run, params["inputs"])
        if not params.get("return_run_details"):
            return 204, ""
        return 200, {
            "workflow_run_id": run["id"],
            "run_url": f"{self.url}/repos/acme/credit/actions/runs/{run['id']}",
            "html_url": run["html_url"],
        }

    def run(self, request_id=""):
        number = self.number()
        run = {
            "id": number,
            "name": "Train",
            "display_title": f"Retrain {request_id}" if self.run_name and request_id else "Train",
            "event": "workflow_dispatch",
            "status": "queued",
            "conclusion": None,
            "created_at": stamp(),
            "html_url": f"https://github.example.com/acme/credit/actions/runs/{number}",
        }
        self.runs.append(run)
        return run

    def state(self, status, conclusion=None):
        for run in self.runs:
            run.update(status=status, conclusion=conclusion)


class GitLab(FakeTrainingTool):
    """Accepts an access token, or ``trigger_token`` for starting pipelines only.

    With ``names_runs``, pipelines are named after the retraining request.
    """

    path = "/api/v4/projects/42"
    secret = "glpat-1"
    trigger_token = "glptt-1"

    def __init__(self):
        super().__init__()
        self.pipelines, self.shows_variables, self.names_runs = [], True, True
        self.inputs = {"gatehouse_retraining_request", "gatehouse_model", "data"}

    def answer(self, method, path, params, headers, body):
        if path == f"{self.path}/trigger/pipeline":
            fields = dict(parse_qsl(body.decode()))
            if fields.pop("token", "") != self.trigger_token:
                return 404, {"message": "404 Not Found"}
            ref = fields.pop("ref")
            given = {"variables": {}, "inputs": {}}
            for field, value in fields.items():
                group, name = field.rstrip("]").split("[")
                given[group][name] = value
            return self.make(ref, given["variables"], "trigger", given["inputs"])
        if headers.get("private-token") != self.secret:
            return 401, {"message": "401 Unauthorized"}
        if path == f"{self.path}/pipeline" and method == "POST":
            payload = json.loads(body)
            given = {
                variable["key"]: variable["value"] for variable in payload.get("variables", [])
            }
            return self.make(payload["ref"], given, "api", payload.get("inputs", {}))
        if path == f"{self.path}/pipelines":
            matches = [
                self.shown(pipeline)
                for pipeline in reversed(self.pipelines)
                if pipeline["source"] == params["source"]
                and pipeline["ref"] == params["ref"]
                and pipeline["updated_at"] >= params["updated_after"]
            ]
            return 200, matches[: int(params["per_page"])]
        return self.one(path)

    def one(self, path):
        for pipeline in self.pipelines:
            if path == f"{self.path}/pipelines/{pipeline['id']}":
                return 200, self.shown(pipeline)
            if path == f"{self.path}/pipelines/{pipeline['id']}/variables":
                if not self.shows_variables:
                    return 403, {"message": "403 Forbidden"}
                pairs = pipeline["variables"].items()
                return 200, [
                    {"key": key, "value": value, "variable_type": "env_var"} for key, value in pairs
                ]
        return 404, {"message": "404 Not Found"}

    def make(self, ref, variables, source, inputs=()):
        if unknown := sorted(set(inputs) - self.inputs):
            return 400, {"message": {"base": [f"Unknown input arguments: {unknown[0]}"]}}
        if ref != "main":
            return 400, {"message": {"base": ["Reference not found"]}}
        number = self.number()
        request_id = dict(inputs).get(self.id_input)
        self.pipelines.append(
            {
                "id": number,
                "name": f"Retrain {request_id}" if request_id and self.names_runs else None,
                "ref": ref,
                "source": source,
                "status": "created",
                "updated_at": stamp(),
                "web_url": f"https://gitlab.example.com/ml/credit/-/pipelines/{number}",
                "variables": variables,
            }
        )
        self.started.append(request_id or variables[self.id_variable])
        self.on_start(self.pipelines[-1], inputs)
        return 201, self.shown(self.pipelines[-1])

    def shown(self, pipeline):
        return {key: value for key, value in pipeline.items() if key != "variables"}

    def state(self, status):
        for pipeline in self.pipelines:
            pipeline["status"] = status


class Azure(FakeTrainingTool):
    """Follows pipelines.json and build.json of MicrosoftDocs/vsts-rest-api-specs (7.1).

    With ``shows_inputs``, listed builds have their template parameters.
    """

    path = "/acme/credit%20risk/_apis/pipelines/7"
    fields = frozenset(
        {
            "previewRun",
            "resources",
            "stagesToSkip",
            "templateParameters",
            "variables",
            "yamlOverride",
        }
    )

    def __init__(self):
        super().__init__()
        self.inputs = {"gatehouse_retraining_request", "gatehouse_model", "data"}
        self.runs, self.shows_inputs = [], True

    def answer(self, method, path, params, headers, body):
        if headers.get("authorization") != basic(f":{self.secret}"):
            return (401, "") if headers.get("x-tfs-fedauthredirect") == "Suppress" else (203, PAGE)
        if params.get("api-version") != "7.1":
            return 400, {"message": "No api-version was supplied for the request."}
        if path == f"{self.path}/runs" and method == "POST":
            return self.queue(json.loads(body))
        if path == self.path.replace("pipelines/7", "build/builds"):
            return self.list_builds(params)
        for run in self.runs:
            if path == f"{self.path}/runs/{run['id']}":
                return 200, run
        return 404, {"message": "The requested build could not be found."}

    def queue(self, body):
        assert body.keys() <= self.fields
        inputs = body["templateParameters"]
        if unknown := sorted(inputs.keys() - self.inputs):
            return 400, {"message": f"Unexpected parameter '{unknown[0]}'"}
        if body["resources"] != {"repositories": {"self": {"refName": "refs/heads/main"}}}:
            return 400, {"message": "Unable to resolve the reference to a specific version."}
        number = self.number()
        page = f"https://dev.azure.com/acme/credit/_build/results?buildId={number}"
        self.runs.append(
            {
                "id": number,
                "name": f"20270105.{number}",
                "state": "inProgress",
                "createdDate": stamp(),
                "templateParameters": inputs,
                "_links": {"web": {"href": page}},
            }
        )
        self.started.append(inputs[self.id_input])
        return 200, self.runs[-1]

    def list_builds(self, params):
        """``minTime`` applies to the time that ``queryOrder`` names, by default the finish time."""
        assert (params["definitions"], params["queryOrder"]) == ("7", "queueTimeDescending")
        builds = [
            {
                "id": run["id"],
                "buildNumber": run["name"],
                "reason": "manual",
                "_links": run["_links"],
            }
            | ({"templateParameters": run["templateParameters"]} if self.shows_inputs else {})
            for run in reversed(self.runs)
            if run["createdDate"] >= params["minTime"]
        ][: int(params["$top"])]
        return 200, {"count": len(builds), "value": builds}

    def state(self, state, result=None):
        for run in self.runs:
            run.update(state=state, **({"result": result} if result else {}))


class Jenkins(FakeTrainingTool):
    """Reports another hostname, as if behind a proxy. Passwords need a crumb, tokens do not."""

    path = "/ci/job/models/job/train-credit"
    secret = "robot:api-token"
    password = "robot:password"
    inside = "http://jenkins.internal:8080/ci"

    def __init__(self):
        super().__init__()
        self.declared = {"GATEHOUSE_RETRAINING_REQUEST", "GATEHOUSE_MODEL", "DATA"}
        """The job's parameters. Those in a Jenkinsfile are known only after the first build."""
        self.queue, self.builds, self.gone = [], [], set()

    def answer(self, method, path, params, headers, body):
        given = headers.get("authorization")
        if given not in {basic(self.secret), basic(self.password)}:
            return 401, "<html><body>Unauthorized</body></html>"
        if path == "/ci/crumbIssuer/api/json":
            crumb = {"crumb": "c-1", "crumbRequestField": "Jenkins-Crumb"}
            return 200, crumb, {"set-cookie": "JSESSIONID=s-1; Path=/ci; HttpOnly"}
        if path == f"{self.path}/buildWithParameters" and method == "POST":
            crumbed = headers.get("jenkins-crumb") == "c-1" and "s-1" in headers.get("cookie", "")
            if given == basic(self.password) and not crumbed:
                return 403, "<html>No valid crumb was included in the request</html>"
            return self.enqueue(dict(parse_qsl(body.decode())))
        if path == "/ci/queue/api/json":
            return 200, {"items": [item for item in self.queue if "executable" not in item]}
        return self.one(path)

    def one(self, path):
        if path == f"{self.path}/api/json":
            known = [{"name": name} for name in sorted(self.declared)]
            declared = {"parameterDefinitions": known} if known else {}
            return 200, {"builds": list(reversed(self.builds))[:50], "property": [{}, declared]}
        for item in self.queue:
            if path == f"/ci/queue/item/{item['id']}/api/json" and item["id"] not in self.gone:
                return 200, item
        for build in self.builds:
            if path == f"{self.path}/{build['number']}/api/json":
                return 200, build
        return 404, "<html><body>Not found</body></html>"

    def enqueue(self, given):
        if not self.declared:
            # ParameterizedJobMixIn.doBuildWithParameters throws, and the page shows a log ID.
            return 500, "<html>A problem occurred. Logging ID=1</html>"
        number = self.number()
        accepted = {name: value for name, value in given.items() if name in self.declared}
        pairs = [{"name": name, "value": value} for name, value in accepted.items()]
        self.queue.append(
            {
                "id": number,
                "task": {"url": f"{self.inside}/job/models/job/train-credit/"},
                "actions": [{}, {"parameters": pairs}],
                "cancelled": False,
                "why": "In the quiet period. Expires in 4.9 sec",
                "inQueueSince": int(time.time() * 1000),
            }
        )
        self.started.append(given[self.id_variable])
        return 201, "", {"location": f"{self.inside}/queue/item/{number}/"}

    def start(self):
        """Start a build for every queued item."""
        for item in self.queue:
            if "executable" not in item:
                number = len(self.builds) + 1
                url = f"{self.inside}/job/models/job/train-credit/{number}/"
                item["executable"] = {"number": number, "url": url}
                build = {"number": number, "actions": item["actions"], "building": True}
                self.builds.append(build | {"result": None, "timestamp": item["inQueueSince"]})

    def forget(self):
        """Expire the queue items, as Jenkins does after five minutes."""
        self.gone |= {item["id"] for item in self.queue if "executable" in item}

    def end(self, result):
        for build in self.builds:
            build.update(building=False, result=result)


class Receiver(FakeTrainingTool):
    """Receives signed webhooks and starts one run per idempotency key."""

    path = "/train"
    secret = "whsec_" + base64.b64encode(b"0123456789abcdef0123456789abcdef").decode()

    def __init__(self):
        super().__init__()
        self.received = []

    def answer(self, method, path, params, headers, body):
        self.received.append((headers, json.loads(body)))
        request_id = headers["idempotency-key"]
        if request_id not in self.started:
            self.started.append(request_id)
        return 202, {"taken": True}
