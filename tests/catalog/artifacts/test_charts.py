"""Charts are downloaded from OCI registries and chart repositories, and checked against their digest."""

import functools
import json
import subprocess
import threading
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer

import pytest

from catalog.artifacts.charts import fetch_chart, resolve_chart
from catalog.models import Artifact, ArtifactVersion
from common.oci.client import compute_digest
from common.oci.errors import ContentNotFound, RegistryError
from tests.support.oci_registry import get_registry, package_chart, requires_registry, unique_path
from tests.support.programs import find_program

HELM = find_program("helm")
pytestmark = [requires_registry, pytest.mark.requires(HELM, reason="helm is not installed")]
ARCHIVE = package_chart("app", {"values.yaml": "replicas: 1\n"})


def fetch(project, uri, digest):
    artifact = Artifact(project=project, name="app", kind="chart")
    return fetch_chart(ArtifactVersion(artifact=artifact, version="1.0.0", uri=uri, digest=digest))


def helm(home, *arguments):
    (home / "app-1.0.0.tgz").write_bytes(ARCHIVE)
    options = {"cwd": home, "env": {"HOME": str(home)}, "text": True, "stderr": subprocess.STDOUT}
    return subprocess.check_output([HELM, *arguments], **options)


@pytest.fixture
def repository(tmp_path):
    handler = functools.partial(SimpleHTTPRequestHandler, directory=tmp_path)
    with ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


def test_a_chart_that_helm_pushed_is_found_by_either_digest(project, tmp_path):
    registry = get_registry()
    registry.configure(project)
    base = f"oci://{registry.host}/{unique_path('charts')}"
    digest = helm(tmp_path, "push", "app-1.0.0.tgz", base, "--plain-http").split()[-1]

    assert resolve_chart(project, f"{base}/app", "1.0.0") == (f"{base}/app", digest)
    assert fetch(project, f"{base}/app", digest) == ARCHIVE
    assert fetch(project, f"{base}/app:1.0.0", compute_digest(ARCHIVE)) == ARCHIVE
    with pytest.raises(ContentNotFound, match="does not exist"):
        fetch(project, f"{base}/app", compute_digest(b"other"))


def test_a_moved_tag_does_not_change_the_chart_and_an_image_is_no_chart(project):
    registry, path = get_registry(), unique_path()
    registry.configure(project)
    chart = registry.push_chart(path, ARCHIVE)
    image = registry.push_image(path, "1.0.0")

    assert fetch(project, f"{chart.uri}:1.0.0", chart.digest) == ARCHIVE
    with pytest.raises(RegistryError, match="is not a Helm chart"):
        fetch(project, chart.uri, image.digest)


def test_a_chart_repository_is_searched_by_digest(project, tmp_path, repository):
    helm(tmp_path, "repo", "index", ".")
    digest = compute_digest(ARCHIVE)

    assert resolve_chart(project, f"{repository}/app", "1.0.0") == (repository, digest)
    assert fetch(project, repository, digest) == ARCHIVE
    assert fetch(project, f"{repository}/app-1.0.0.tgz", digest) == ARCHIVE
    with pytest.raises(ContentNotFound, match="lists no chart with the digest"):
        fetch(project, repository, compute_digest(b"other"))
    (tmp_path / "app-1.0.0.tgz").write_bytes(b"replaced")
    with pytest.raises(RegistryError, match="It was replaced or damaged"):
        fetch(project, repository, digest)


@pytest.mark.parametrize(
    ("index", "message"),
    [
        (b"a: [", "not valid YAML"),
        (b"[" * 500, "nested too deeply"),
        (b"[" * 9999, "not valid YAML"),
        (b"\xff", "not valid YAML"),
    ],
    ids=["truncated", "deep", "too deep for LibYAML", "binary"],
)
def test_a_broken_index_is_explained(project, tmp_path, repository, index, message):
    (tmp_path / "index.yaml").write_bytes(index)

    with pytest.raises(RegistryError, match=message):
        fetch(project, repository, compute_digest(ARCHIVE))


def test_a_chart_needs_a_uri(project):
    with pytest.raises(RegistryError, match="has no oci:// or https:// URI"):
        fetch(project, "", compute_digest(ARCHIVE))


@pytest.mark.parametrize("has_digest", [True, False])
def test_an_index_can_point_to_an_oci_registry(project, tmp_path, repository, has_digest):
    get_registry().configure(project)
    chart, digest = get_registry().push_chart(unique_path(), ARCHIVE), compute_digest(ARCHIVE)
    entry = {"name": "app", "version": "1.0.0", "urls": [f"{chart.uri}:1.0.0"]}
    if has_digest:
        entry["digest"] = digest.removeprefix("sha256:")
    (tmp_path / "index.yaml").write_text(json.dumps({"entries": {"app": [entry]}}))

    assert resolve_chart(project, f"{repository}/app", "1.0.0") == (chart.uri, chart.digest)
    if has_digest:
        assert fetch(project, repository, digest) == ARCHIVE


def test_a_plain_http_registry_that_was_not_added_is_explained(project):
    host = get_registry().host

    with pytest.raises(RegistryError, match=f"add http://{host} on the project's Registries page"):
        resolve_chart(project, f"oci://{host}/charts/app", "1.0.0")
