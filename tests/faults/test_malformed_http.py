"""Malformed HTTP requests are rejected early, in bounded memory and without logging secrets."""

from datetime import UTC, datetime, timedelta

import httpx
import psutil
import pytest

from tests.e2e.api_client import ApiClient
from tests.faults.test_clock import expire_token
from tests.faults.test_evidence_store import suite
from tests.support import plain_http
from tests.support.api_clients import assert_problem

pytestmark = pytest.mark.slow

MEGABYTE = 1024 * 1024
BOMB = b"""<?xml version="1.0"?><!DOCTYPE t [<!ENTITY a "aaaaaaaaaa">
<!ENTITY b "&a;&a;&a;&a;&a;&a;&a;&a;&a;&a;"><!ENTITY c "&b;&b;&b;&b;&b;&b;&b;&b;&b;&b;">
<!ENTITY d "&c;&c;&c;&c;&c;&c;&c;&c;&c;&c;"><!ENTITY e "&d;&d;&d;&d;&d;&d;&d;&d;&d;&d;">]>
<testsuite name="&e;"><testcase name="&e;"/></testsuite>"""


@pytest.fixture(scope="module")
def reports(_company):
    """The evidence URL of one image."""
    return f"artifact-versions/{_company.build('payments-api', 'wire')['id']}/evidence/"


@pytest.fixture
def _assert_no_writes(stack):
    """Assert that the test writes no rows."""
    before = stack.rows.counts()
    yield
    assert stack.rows.counts() == before


def web_processes(stack):
    master = psutil.Process(stack.processes["web"].pid)
    return [master, *master.children(recursive=True)]


def memory_of(stack):
    return sum(process.memory_info().rss for process in web_processes(stack))


def cpu_seconds_of(stack):
    return sum(sum(process.cpu_times()[:2]) for process in web_processes(stack))


@pytest.mark.usefixtures("_assert_no_writes")
@pytest.mark.parametrize(
    ("kind", "content", "field"),
    [
        ("junit", BOMB, "file"),
        ("junit", b"", "file"),
        ("junit", b"\x00" * 100, "file"),
        ("junit", b"<testsuite", "file"),
        ("junit", b"<a>" * 20_000, "file"),
        ("junit", suite(1).replace(b"ok0", b"\xff\xfe"), "file"),
        ("metrics", b'{"coverage": NaN}', "file"),
        ("metrics", b'{"coverage": 1e999}', "file"),
        ("metrics", b"[" * 50_000, "file"),
        ("metrics", b'{"a\\u0000b": 1}', "file"),
        ("nonsense", b"{}", "kind"),
        ("x" * 5000, b"{}", "kind"),
        ("junit\x00", b"{}", "kind"),
    ],
    ids=lambda value: repr(value[:20]),
)
def test_invalid_report_is_rejected_and_not_stored(stack, company, reports, kind, content, field):
    files = {path for path in stack.evidence.rglob("*") if path.is_file()}
    spent = cpu_seconds_of(stack)
    response = company.ci.http.post(
        reports, data={"kind": kind}, files={"file": ("report.xml", content)}
    )
    assert field in assert_problem(response, 400)["errors"]
    assert cpu_seconds_of(stack) - spent < 10
    assert {path for path in stack.evidence.rglob("*") if path.is_file()} == files


def multipart(size):
    """Yield a multipart body with a file of the given size, without holding it in memory."""
    yield b'--x\r\nContent-Disposition: form-data; name="kind"\r\n\r\njunit\r\n'
    yield b'--x\r\nContent-Disposition: form-data; name="file"; filename="a.xml"\r\n\r\n'
    for _ in range(size // MEGABYTE):
        yield b"x" * MEGABYTE
    yield b"\r\n--x--\r\n"


@pytest.mark.usefixtures("_assert_no_writes")
@pytest.mark.parametrize("how", ["with its length", "in chunks", "with a key", "as JSON"])
def test_oversized_body_is_rejected_in_bounded_memory(stack, company, reports, how):
    size = 200 * MEGABYTE
    headers = {"content-type": "multipart/form-data; boundary=x"}
    if how == "as JSON":
        headers["content-type"] = "application/json"
    if how != "in chunks":
        headers["content-length"] = str(sum(map(len, multipart(0))) + size)
    if how == "with a key":
        headers["idempotency-key"] = "huge"
    before = memory_of(stack)
    response = company.ci.http.post(reports, content=multipart(size), headers=headers)
    problem = assert_problem(response, *([400, 413] if how == "in chunks" else [413]))
    assert how == "in chunks" or "exceeds the limit of" in problem["detail"]
    assert memory_of(stack) - before < 60 * MEGABYTE
    assert company.ci.get("projects/"), "the connection is still usable"


@pytest.mark.usefixtures("_assert_no_writes")
def test_oversized_anonymous_body_is_rejected_unread(stack, company, reports):
    before, spent = memory_of(stack), cpu_seconds_of(stack)
    headers = {
        "content-type": "multipart/form-data; boundary=x",
        "content-length": str(sum(map(len, multipart(0))) + 200 * MEGABYTE),
    }
    try:
        response = httpx.post(
            f"{stack.url}/api/v1/{reports}", content=multipart(200 * MEGABYTE), headers=headers
        )
    except httpx.TransportError:
        pass  # the server closed the connection during the upload
    else:
        assert_problem(response, 401, 413)
    assert cpu_seconds_of(stack) - spent < 10
    assert memory_of(stack) - before < 60 * MEGABYTE
    assert company.ci.get("projects/")


@pytest.mark.usefixtures("_assert_no_writes")
@pytest.mark.parametrize(
    "header",
    [
        "Bearer gh_" + "a" * 43,
        "Bearer " + "x" * 6000,
        "Bearer",
        "Basic YWRtaW46YWRtaW4=",
        "Bearer gh_\x01",
    ],
)
def test_invalid_token_is_rejected(stack, header):
    response = plain_http.request(
        "POST",
        f"{stack.url}/api/v1/projects/",
        timeout=40,
        json={"slug": "new", "name": "New", "risk_tier": "low"},
        headers={"authorization": header},
    )
    assert response.status_code in {400, 401}


@pytest.mark.parametrize("how", ["expired", "was revoked"])
def test_expired_or_revoked_token_is_rejected(stack, company, how):
    until = datetime.now(UTC) + timedelta(days=1)
    body = {"name": how, "scopes": ["read", "artifacts"], "expires_at": until.isoformat()}
    issued = company.admin.post("service-accounts/ci-payments/tokens/", body)
    caller = ApiClient(stack.url, issued["token"])
    if how == "was revoked":
        company.admin.post(f"tokens/{issued['id']}/revoke/", status=200)
    else:
        expire_token(stack, issued["id"])
    before = stack.rows.counts()
    problem = caller.post("projects/payments/artifact-versions/", {"artifact": "a"}, status=401)
    assert problem["code"] == "not_authenticated"
    assert issued["token"] not in str(problem)
    assert stack.rows.counts() == before
    caller.http.close()


def test_secrets_are_not_logged(stack, company):
    """Check the logs after this file's other requests and a failed sign-in."""
    password = "correct-horse-battery-staple"
    with httpx.Client(base_url=stack.url, timeout=40) as browser:
        page = browser.get("/accounts/login/")
        form = {"login": "priya", "password": password, "csrfmiddlewaretoken": _csrf(page.text)}
        assert browser.post("/accounts/login/", data=form).status_code == 200
    company.admin.http.post("people/", json={"username": "paul", "password": password})
    company.admin.http.get("projects/", params={"token": "gh_" + "q" * 43})
    logs = stack.log("web") + stack.log("worker")
    for name, caller in company.callers.items():
        token = caller.http.headers["authorization"].removeprefix("Bearer ")
        assert token not in logs, name
    for secret in (password, "gh_" + "q" * 43, "gh_" + "a" * 43, *company.sessions.values()):
        assert secret not in logs


def _csrf(html):
    return html.partition('name="csrfmiddlewaretoken" value="')[2].partition('"')[0]
