"""A full, unwritable or damaged evidence store returns an error and leaves no partial data."""

import http.client
import resource
import time

import pytest

pytestmark = pytest.mark.slow


def suite(cases, name="ok"):
    inner = "".join(f'<testcase classname="t" name="{name}{n}"/>' for n in range(cases))
    return f'<testsuite name="unit" tests="{cases}">{inner}</testsuite>'.encode()


@pytest.fixture
def evidence_url(company):
    """Return a function that registers an image and returns its evidence URL."""

    def path(version):
        return f"artifact-versions/{company.build('payments-api', version)['id']}/evidence/"

    return path


@pytest.fixture
def limit_files(stack):
    """Return a function that limits the size of files that the web processes can write."""
    import psutil  # noqa: PLC0415 -- only here

    def web_processes():
        master = psutil.Process(stack.processes["web"].pid)
        return [master, *master.children(recursive=True)]

    unlimited = (resource.RLIM_INFINITY, resource.RLIM_INFINITY)

    def limit(size):
        for process in web_processes():
            resource.prlimit(process.pid, resource.RLIMIT_FSIZE, (size, resource.RLIM_INFINITY))

    yield limit
    for process in web_processes():
        resource.prlimit(process.pid, resource.RLIMIT_FSIZE, unlimited)


def files(stack):
    return {str(path) for path in stack.evidence.rglob("*") if path.is_file()}


def upload(company, path, content, **headers):
    return company.ci.http.post(
        path, data={"kind": "junit"}, files={"file": ("junit.xml", content)}, headers=headers
    )


@pytest.mark.parametrize(
    ("cases", "code"),
    [(1000, "evidence_not_kept"), (60_000, "no_room")],
    ids=["while storing", "while receiving"],
)
def test_full_disk_returns_507_and_stores_nothing(
    stack, company, evidence_url, limit_files, cases, code
):
    path, content = evidence_url(f"6.0.{cases}"), suite(cases)
    rows, stored = stack.rows.counts(), files(stack)
    limit_files(10_000)
    response = upload(company, path, content, **{"Idempotency-Key": f"full-{cases}"})
    assert (response.status_code, response.json()["code"]) == (507, code), response.text
    assert response.headers["content-type"] == "application/problem+json"
    assert stack.rows.counts() == rows
    assert files(stack) == stored
    limit_files(resource.RLIM_INFINITY)
    retry = upload(company, path, content, **{"Idempotency-Key": f"full-{cases}"})
    assert retry.status_code == 201, "the idempotency key was not consumed"


def test_connection_is_reusable_after_507(stack, company, evidence_url, limit_files):
    limit_files(10_000)
    connection = http.client.HTTPConnection("127.0.0.1", stack.port, timeout=30)
    headers = {
        "Authorization": company.ci.http.headers["authorization"],
        "Content-Type": "multipart/form-data; boundary=x",
        "Idempotency-Key": "no-room",
    }
    connection.request("POST", f"/api/v1/{evidence_url('6.0.1')}", b"x" * 8_000_000, headers)
    response = connection.getresponse()
    assert (response.status, response.read()[:1]) == (507, b"{")
    original_socket = connection.sock
    time.sleep(0.2)  # a server that abandons the unread body would close the connection now
    connection.request("GET", "/api/v1/projects/", headers=headers)
    assert connection.getresponse().status == 200
    assert connection.sock is original_socket
    connection.close()


def test_unwritable_store_returns_507_and_records_nothing(stack, company, evidence_url):
    path = evidence_url("6.1.0")
    rows = stack.rows.counts()
    aside = stack.evidence.with_name("aside")
    stack.evidence.rename(aside)
    stack.evidence.write_text("in the way")
    try:
        response = upload(company, path, suite(5))
    finally:
        stack.evidence.unlink()
        aside.rename(stack.evidence)
    assert (response.status_code, response.json()["code"]) == (507, "evidence_not_kept")
    assert stack.rows.counts() == rows
    assert upload(company, path, suite(5)).status_code == 201


@pytest.mark.parametrize("loss", ["vanished", "other bytes"])
def test_lost_or_corrupted_report_returns_410(stack, company, evidence_url, loss):
    path, content = evidence_url(f"6.2.{len(loss)}"), suite(7, name=loss[:3])
    evidence = upload(company, path, content).json()
    name = evidence["sha256"]
    file = stack.evidence / name[:2] / name[2:4] / name
    raw = f"evidence/{evidence['id']}/raw/"
    assert company.ci.http.get(raw).content == content
    file.unlink()
    if loss == "other bytes":
        file.write_bytes(content.replace(b"unit", b"tinu"))
    lost = company.ci.http.get(raw)
    assert (lost.status_code, lost.json()["code"]) == (410, "evidence_lost")
    assert name in lost.json()["detail"]
    company.page("priya", f"/evidence/{evidence['id']}/raw/", status=404)
    assert company.ci.get(f"evidence/{evidence['id']}/")["facts"], "the parsed facts remain"
    assert upload(company, path, content).status_code == 201
    assert company.ci.http.get(raw).content == content, "uploading the same file restores it"
