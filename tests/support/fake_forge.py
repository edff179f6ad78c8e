"""Simulated GitHub and GitLab pull request APIs, in front of the real ``git http-backend``.

Requests and responses follow GitHub's REST API description (``pulls/*``,
``repos/create-commit-status``) and GitLab's ``lib/api/commit_statuses.rb`` and
``lib/api/entities/merge_request_basic.rb``.
"""

import base64
import json
import os
import subprocess
import threading
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qsl, urlsplit

from tests.support.fake_merge_rules import MergeRules
from tests.support.git_repository import GitRepository

TOKEN = "forge-token-0123456789"
_GITHUB, _GITLAB = "/api/v3/repos/acme/deploy", "/api/v4/projects/acme%2Fdeploy"


@dataclass
class Pull:
    number: int
    branch: str
    base: str
    head: str
    state: str = "open"
    merged_as: str | None = None


class FakeForge:
    """Serves one repository.

    Attributes:
        hooks: by ``METHOD suffix``, a function that runs once before the next matching request. If it
            returns a status, the request gets that instead.
        lost: the ``METHOD suffix`` of the next request that is handled but answered with 502.
        files: the content of other paths, such as those of a chart repository.
        pipeline: GitLab's ``head_pipeline``. ``pipeline_statuses`` has the statuses by ID and commit.
        rules: the protection of branch main, and the API that merges under it.
    """

    def __init__(self, directory):
        self.repository = GitRepository(directory / "acme" / "deploy.git")
        self.pulls, self.statuses, self.hooks, self.lost, self.requests = [], {}, {}, "", []
        self.files, self.pipeline, self.pipeline_statuses = {}, None, {}
        self.rules = MergeRules(self)
        forge = self

        class Handler(BaseHTTPRequestHandler):
            def answer(self):
                body = self.rfile.read(int(self.headers.get("content-length") or 0))
                status, headers, content = forge.handle(self.command, self.path, self.headers, body)
                self.send_response(status)
                for name, value in {**headers, "content-length": len(content)}.items():
                    self.send_header(name, str(value))
                self.end_headers()
                self.wfile.write(content)

            do_GET = do_POST = do_PATCH = do_PUT = answer  # noqa: N815 -- http.server's names

            def log_message(self, *args):
                pass

        self.server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.port = self.server.server_address[1]
        self.url = f"http://127.0.0.1:{self.port}/acme/deploy.git"
        threading.Thread(target=self.server.serve_forever, args=(0.01,), daemon=True).start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.server.shutdown()
        self.server.server_close()

    @property
    def status(self):
        """The status of the latest pull request's head."""
        return self.statuses.get(self.get_head(self.pulls[-1]))

    def merge(self, pull=None):
        """Squash a pull request, by default the latest, whatever its status, and delete its branch."""
        pull, git = pull or self.pulls[-1], self.repository.git
        tree = git("merge-tree", "--write-tree", pull.base, self.get_head(pull)).strip()
        pull.merged_as = git("commit-tree", tree, "-p", pull.base, "-m", "Squashed").strip()
        pull.state = "merged"
        git("update-ref", f"refs/heads/{pull.base}", pull.merged_as)
        git("update-ref", "-d", f"refs/heads/{pull.branch}")
        return pull.merged_as

    def handle(self, method, target, headers, body):
        url = urlsplit(target)
        self.requests.append(f"{method} {url.path}")
        name = f"{method} {url.path.rpartition('/')[2]}"
        if status := self.hooks.pop(name, lambda: None)():
            return status, {"location": f"{self.url}/elsewhere"}, b"{}"
        if url.path in self.files:
            return 200, {}, self.files[url.path]
        if url.path.startswith("/api/"):
            status, data = self._call_api(method, url, headers, json.loads(body or "{}"))
            response = status, {}, json.dumps(data).encode()
        else:
            response = self._call_git(method, url, headers, body)
        if name == self.lost:
            self.lost = ""
            return 502, {}, b""
        return response

    def _call_git(self, method, url, headers, body):
        credentials = base64.b64decode(headers.get("authorization", "").removeprefix("Basic "))
        if not credentials.endswith(f":{TOKEN}".encode()):
            return 401, {"www-authenticate": "Basic"}, b""
        environment = {
            "PATH": os.environ["PATH"],
            "GIT_PROJECT_ROOT": str(self.repository.path.parents[1]),
            "GIT_HTTP_EXPORT_ALL": "1",
            "GIT_PROTOCOL": headers.get("git-protocol", ""),
            "HTTP_CONTENT_ENCODING": headers.get("content-encoding", ""),
            "CONTENT_TYPE": headers.get("content-type", ""),
            "REMOTE_USER": "gatehouse",
            "REQUEST_METHOD": method,
            "PATH_INFO": url.path,
            "QUERY_STRING": url.query,
        }
        output = subprocess.run(
            ["git", "http-backend"], input=body, env=environment, capture_output=True, check=False
        ).stdout
        head, _, content = output.partition(b"\r\n\r\n")
        fields = dict(line.split(": ", 1) for line in head.decode().splitlines())
        return int(fields.pop("Status", "200")[:3]), fields, content

    def _call_api(self, method, url, headers, fields):
        is_github = not url.path.startswith(_GITLAB)
        token = headers.get("authorization" if is_github else "private-token")
        if token != (f"Bearer {TOKEN}" if is_github else TOKEN):
            return 401, {"message": "Bad credentials"}
        describe = self._describe_for_github if is_github else self._describe_for_gitlab
        path = url.path.removeprefix(_GITHUB if is_github else _GITLAB)
        if response := self.rules.handle(method, path, fields, is_github=is_github):
            return response
        _, collection, *rest = path.split("/")
        if collection == "statuses":
            return self._set_status(rest[0], fields, is_github=is_github)
        assert collection == ("pulls" if is_github else "merge_requests")
        if rest:
            pull = self.pulls[int(rest[0]) - 1]
            if method != "GET":
                closing = ("PATCH", {"state": "closed"}), ("PUT", {"state_event": "close"})
                assert (method, fields) == closing[not is_github]
                pull.state = "closed"
            return 200, describe(pull)
        if method == "GET":
            query = dict(parse_qsl(url.query))
            branch = query["head"].removeprefix("acme:") if is_github else query["source_branch"]
            return 200, [describe(pull) for pull in self.pulls if pull.branch == branch]
        names = ("head", "base") if is_github else ("source_branch", "target_branch")
        branch, base = (fields[name] for name in names)
        assert fields["title"]
        self.pulls.append(Pull(len(self.pulls) + 1, branch, base, self.repository.tip(branch)))
        return 201, describe(self.pulls[-1])

    def _set_status(self, commit, fields, *, is_github):
        assert fields["state"] in {"success", "pending", "failure" if is_github else "failed"}
        assert fields["context"] == "gatehouse/approval"
        assert len(fields["description"]) <= 140
        if "pipeline_id" in fields:
            self.pipeline_statuses[int(fields["pipeline_id"]), commit] = fields["state"]
            return 201, {}
        if not is_github and not self.repository.git("branch", "--contains", commit):
            return 404, {"message": "404 References for commit Not Found"}
        if not is_github and fields["state"] == self.statuses.get(commit) == "pending":
            return 400, {"message": "Cannot transition status via :enqueue from :pending"}
        self.statuses[commit] = fields["state"]
        return 201, {}

    def get_head(self, pull):
        if pull.state == "open":
            pull.head = self.repository.tip(pull.branch)
        return pull.head

    def _describe_for_github(self, pull):
        return {
            "number": pull.number,
            "html_url": f"https://github.example.com/acme/deploy/pull/{pull.number}",
            "state": "open" if pull.state == "open" else "closed",
            "head": {"sha": self.get_head(pull)},
            "base": {"ref": pull.base},
            "merge_commit_sha": pull.merged_as or "e" * 40,  # the test merge
            "merged_at": pull.merged_as and "2026-01-01T00:00:00Z",
        }

    def _describe_for_gitlab(self, pull):
        return {
            "iid": pull.number,
            "web_url": f"https://gitlab.example.com/acme/deploy/-/merge_requests/{pull.number}",
            "state": "opened" if pull.state == "open" else pull.state,
            "sha": self.get_head(pull),
            "target_branch": pull.base,
            "head_pipeline": self.pipeline,
            "detailed_merge_status": self.rules.get_gitlab_status(pull),
            "user": {"can_merge": self.rules.may_merge},
            "merge_commit_sha": None,  # a fast-forward merge
            "squash_commit_sha": pull.merged_as,
        }
