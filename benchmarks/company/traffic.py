"""The requests of a company. benchmarks/README.md explains the mix."""

import copy
import json
import random
import secrets
from collections import defaultdict, deque
from collections.abc import Generator
from contextlib import closing
from dataclasses import dataclass
from http import HTTPStatus
from http.client import HTTPConnection
from typing import Any, Final

from benchmarks.client import UnexpectedResponseError
from benchmarks.company.people import Account, Company, Service
from devkit.demo.reports import build_coverage_reports, build_junit, build_sarif
from releases.models import ChangeRequest

PAGES: Final = {
    # name: (percent of all requests, path)
    "change request page": (7, "/change-requests/{number}/"),
    "inbox": (5, "/"),
    "project page": (4, "/projects/{slug}/"),
    "change request list page": (2, "/change-requests/"),
    "dashboard": (1, "/dashboard/"),
    "search": (1, "/search/?q=OPS-{ticket}"),
}
CI_READS: Final = {
    "verdict": (35, "change-requests/{number}/verdict/"),
    "change request": (10, "change-requests/{number}/"),
}
PERSONAL_READS: Final = {
    "change request list": (10, "change-requests/?project={slug}"),
    "release list": (5, "projects/{slug}/releases/"),
    "environment list": (5, "projects/{slug}/environments/"),
    "deployment list": (5, "deployments/?project={slug}"),
}
READS: Final = PAGES | CI_READS | PERSONAL_READS
WRITE, WRITE_PERCENT = "write", 10
WRITES_PER_CHANGE: Final = 11

_REPORTS: Final = {
    "junit": build_junit("api"),
    "coverage": build_coverage_reports(coverage=91, lines=4210, duration_minutes=6)["coverage"],
    "sarif": build_sarif(),
}
_BOUNDARY: Final = "gatehouse-benchmark"


@dataclass(frozen=True)
class Call:
    """A request by an account. Paths without a leading slash belong to the API."""

    name: str
    account: Account
    path: str
    body: dict[str, Any] | bytes | None = None

    def send(self, port: int) -> Any:
        """Send the request on a new connection, as the CLI does. Return the JSON of a write.

        Raises:
            UnexpectedResponseError: the request did not succeed.
        """
        path, body = self.path, self.body
        if path.startswith("/"):
            headers = {"Cookie": f"sessionid={self.account.session}"}
        else:
            path, headers = f"/api/v1/{path}", {"Authorization": f"Bearer {self.account.token}"}
        if body is not None:
            headers["Idempotency-Key"] = secrets.token_hex(16)
            headers["Content-Type"] = f"multipart/form-data; boundary={_BOUNDARY}"
        if isinstance(body, dict):
            body, headers["Content-Type"] = json.dumps(body).encode(), "application/json"
        with closing(HTTPConnection("127.0.0.1", port, timeout=120)) as connection:
            connection.request("POST" if body else "GET", path, body, headers)
            response = connection.getresponse()
            content = response.read()
        if response.status >= HTTPStatus.MULTIPLE_CHOICES:
            raise UnexpectedResponseError(f"{path} returned {response.status}: {content[:600]!r}")
        return json.loads(content) if body else None


def generate_change(service: Service) -> Generator[Call, Any]:
    """Yield the writes that take one change from build to deployment. Receives each response."""
    ci, project, name = service.ci, f"projects/{service.project.slug}/", secrets.token_hex(6)
    source = {
        "repository": f"https://git.example.com/{service.project.slug}",
        "commit": secrets.token_hex(20),
        "authors": [{"name": "Wanda Wood", "email": "wanda@example.com"}],
    }
    image = {"artifact": "api", "kind": "image", "uri": "registry.example.com/api"}
    build = {**image, "version": name, "digest": f"sha256:{secrets.token_hex(32)}"}
    version = yield Call(
        "register a version", ci, f"{project}artifact-versions/", {**build, "source": source}
    )
    for kind, content in _REPORTS.items():
        path = f"artifact-versions/{version['id']}/evidence/"
        yield Call("upload a report", ci, path, _encode_upload(kind, content))
    contents = {"version": f"v{name}", "artifact_versions": [version["id"]]}
    release = yield Call("create a release", ci, f"{project}releases/", contents)
    submission = {"release": release["id"], "environment": "staging", "reason": "Weekly release"}
    request = yield Call("submit", ci, f"{project}change-requests/", submission)
    path = f"change-requests/{request['number']}/"
    developer = random.choice(service.members["developer"])
    yield Call("comment", developer, f"{path}comments/", {"text": "Checked the migration."})
    for approver in (developer, random.choice(service.members["security"])):
        decision = {"statement_digest": request["statement_digest"]}
        yield Call("approve", approver, f"{path}approve/", decision)
    gate = f"{project}environments/staging/gate/"
    answer = yield Call(
        "call the gate", ci, gate, {"run": name, "change_request": request["label"]}
    )
    if answer["decision"] != "approved":
        raise UnexpectedResponseError(f"The gate did not clear the deployment: {answer}")
    yield Call("report the result", ci, f"{gate}result/", {"run": name, "result": "succeeded"})


def _encode_upload(kind: str, content: bytes) -> bytes:
    part = f"--{_BOUNDARY}\r\nContent-Disposition: form-data; name="
    head = f'{part}"kind"\r\n\r\n{kind}\r\n{part}"file"; filename="{kind}"\r\n\r\n'
    return head.encode() + content + f"\r\n--{_BOUNDARY}--\r\n".encode()


class Traffic:
    """Sends the requests of random people and of the changes in progress. Thread-safe."""

    def __init__(self, company: Company, port: int) -> None:
        self.company, self.port = company, port
        self._idle_services = deque(random.sample(company.services, len(company.services)))
        self._changes: deque[tuple[Service, Generator[Call, Any], Call]] = deque()
        self._numbers: dict[int, list[int]] = defaultdict(list)
        for project, number in ChangeRequest.objects.values_list("project", "number"):
            self._numbers[project].append(number)

    def send(self, name: str) -> None:
        """Send one request of a kind in `READS`, or the next write."""
        if name == WRITE:
            self.write()
        else:
            self.read(name)

    def read(self, name: str) -> None:
        """Read from one of a random person's projects, as that person or the project's CI."""
        person = random.choice(self.company.people)
        service = random.choice(person.services)
        number = random.choice(self._numbers[service.project.pk])
        path = READS[name][1].format(slug=service.project.slug, number=number, ticket=number - 1000)
        Call(name, service.ci if name in CI_READS else person, path).send(self.port)

    def start_change(self, *, skip: int = 0) -> None:
        """Add a change in a project that has none in progress, and send its first ``skip`` writes."""
        service = self._idle_services.popleft()
        steps = generate_change(service)
        call = next(steps)
        for _ in range(skip):
            call = steps.send(call.send(self.port))
        self._changes.append((service, steps, call))

    def split(self, count: int) -> Traffic:
        """Return traffic with ``count`` changes of its own, which are all at the same step."""
        other = copy.copy(self)
        other._changes = deque()  # noqa: SLF001 -- the same class
        for _ in range(count):
            other.start_change()
        return other

    def write(self) -> str:
        """Advance the change that has waited longest, and return the name of its request."""
        service, steps, call = self._changes.popleft()
        try:
            self._changes.append((service, steps, steps.send(call.send(self.port))))
        except StopIteration:
            self._idle_services.append(service)
            self.start_change()
        return call.name
