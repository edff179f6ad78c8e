"""``register --upload`` and ``--uri``."""

from hashlib import sha256
from http.server import BaseHTTPRequestHandler, HTTPServer
from threading import Thread

import pytest

from catalog.models import ArtifactVersion
from releases.contents.locations import find_relocated
from tests.integrations.cli.test_client import checkout, run

__all__ = ["checkout", "run"]

pytestmark = pytest.mark.slow

KEY = f"{sha256(b'one').hexdigest()}/app.zip"


@pytest.fixture(autouse=True)
def build(checkout):
    (checkout / "app.zip").write_bytes(b"one")


def test_rebuild_does_not_overwrite_earlier_file(run, checkout, tmp_path):
    store = tmp_path / "our builds"
    for content in (b"one", b"two", b"two"):
        (checkout / "app.zip").write_bytes(content)
        assert run("register", "app.zip", "--rebuild", "--upload", f"{store}/").returncode == 0
    uris = ArtifactVersion.objects.values_list("uri", flat=True)
    assert sorted(uris) == sorted(path.as_uri() for path in store.glob("*/*"))
    assert (store / KEY).read_bytes() == b"one"


def test_unchanged_file_with_new_name_is_not_relocated(run, checkout, tmp_path):
    for version, store in (("1.0.0", "a"), ("1.0.1", "a"), ("1.0.2", "b")):
        (checkout / f"app-{version}.zip").write_bytes(b"one")
        run("register", f"app-{version}.zip", "--upload", tmp_path / store, "--version", version)
    moved, renamed, first = ArtifactVersion.objects.all()
    assert find_relocated([(renamed, first), (moved, first)]) == [(moved, first)]


@pytest.mark.parametrize(
    ("location", "program", "words"),
    [("s3://b/x", "aws", "s3 cp"), ("gs://b", "gcloud", "storage cp")],
)
def test_object_store_is_written_by_its_tool(run, checkout, tmp_path, location, program, words):
    command = ("register", "app.zip", "--upload", location)
    assert f"{program} is not installed" in run(*command, PATH=str(tmp_path)).stderr
    (tmp_path / program).write_text('#!/bin/sh\necho "$@" > called\n')
    (tmp_path / program).chmod(0o755)
    run(*command, PATH=str(tmp_path))
    assert (checkout / "called").read_text() == f"{words} {checkout}/app.zip {location}/{KEY}\n"
    assert ArtifactVersion.objects.get().uri == f"{location}/{KEY}"


def test_only_successful_http_upload_is_registered(run):
    statuses, received = [403, 302, 201, 409], {}

    class Store(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def do_PUT(self):
            received[self.path] = self.rfile.read(int(self.headers["Content-Length"]))
            self.send_response(statuses.pop(0))
            self.send_header("Content-Length", "0")
            self.end_headers()

    with HTTPServer(("127.0.0.1", 0), Store) as store:
        Thread(target=store.serve_forever, daemon=True).start()
        command = ("register", "app.zip", "--upload", f"http://127.0.0.1:{store.server_port}")
        results = [(run(*command).returncode, ArtifactVersion.objects.count()) for _ in range(4)]
        store.shutdown()
    assert results == [(1, 0), (1, 0), (0, 1), (0, 1)]
    assert received == {f"/{KEY}": b"one"}


@pytest.mark.parametrize(
    "option",
    [
        "--upload=builds",
        "--upload=file://ci:hunter2@/builds",
        "--uri=https://hunter2@example.com/app.zip",
        "--uri=https://example.com/app.zip?X-Amz-Signature=hunter2",
    ],
)
def test_invalid_address_is_rejected(run, option):
    result = run("register", "app.zip", option)
    assert (result.returncode, "hunter2" in result.stderr) == (2, False)


def test_second_uri_is_not_ignored_silently(run):
    run("register", "app.zip", "--uri", "/a/app.zip")
    assert "has file:///a/app.zip" in run("register", "app.zip", "--uri", "/b/app.zip").stderr
