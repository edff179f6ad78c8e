"""``deploy --verify`` and ``--fetch``, and the warning without them."""

import hashlib
from concurrent.futures import ThreadPoolExecutor

import pytest
from django.urls import reverse

from catalog.actions.register_artifact_version import register_artifact_version
from deployments.status.summary import describe_deployment
from integrations.ci_gates.models import GateRequest
from integrations.cli.src.downloads import download_file
from integrations.cli.src.errors import CommandError
from releases.models import ChangeRequest
from tests import factories
from tests.integrations.cli.project import FILE, both_modes, get_state, project, report_only
from tests.integrations.cli.test_client import checkout, run
from tests.integrations.cli.test_deploy import approve_newest
from tests.integrations.cli.test_fail_open import serve
from tests.support.closed_port import CLOSED_URL
from tests.support.wait import wait_for

__all__ = ["checkout", "project", "run"]

pytestmark = pytest.mark.slow


@both_modes
def test_only_the_registered_file_is_deployed(project, client):
    project.commit("v1")
    project.build("v1")
    request = project.request("v1")
    project.write("rebuilt")
    assert "is not in release v1" in project.deploy("v1", "--verify", "dist/*.gz", status=1)
    assert "No file matches" in project.deploy("v1", "--verify", "missing", status=1)
    assert "dist is a folder" in project.deploy("v1", "--verify", "dist", status=1)
    assert "has no URI" in project.deploy("v1", "--fetch", "--verify", FILE, status=1)
    assert "Its files: orders" in project.deploy("v1", "--fetch", "--verify", "api.zip", status=1)
    project.deploy("v1", "--fetch", status=2)
    assert (get_state(request), project.deployed) == ("queued", [])

    project.write("v1")
    project.deploy("v1", "--fetch", "--verify", FILE)
    assert describe_deployment(request) == "Verified by the job: orders.tar.gz."
    client.force_login(factories.admin())
    page = client.get(reverse("deployments:environment", args=["payments", "staging"])).text
    assert "The job verified orders.tar.gz. The live state was not observed." in page
    assert "not verified" not in page.lower()


@both_modes
def test_differing_file_is_recorded_without_the_option(project, client):
    project.commit("v1")
    project.build("v1")
    request = project.request("v1")
    project.write("rebuilt")
    assert f"--verify {FILE}" in project.deploy("v1")
    client.force_login(factories.admin())
    for path in (f"/change-requests/{request.label}/", "/api/v1/audit/change-report/"):
        assert "may have been deployed instead" in client.get(path).text


@both_modes
def test_fetch_restores_the_files_of_a_composed_rollback(project, world, tmp_path):
    def release(label, *names):
        project.commit(label)
        for name in names:
            stored = tmp_path / f"stored {name} {label}"
            stored.write_text(f"{name}{label}\n")
            register_artifact_version(
                world.project, artifact=name, kind="package", version=label, uri=stored.as_uri(),
                file_name=f"{name}-{label}-py3-none-any.whl", by=world.service_account.user,
                digest=f"sha256:{hashlib.sha256(stored.read_bytes()).hexdigest()}",
            )  # fmt: skip
            project.cli(label, "report", "report.xml", "--artifact", name)
        project.cli(label, "release")
        deploy(project.request(label))

    def deploy(request, status=0):
        options = (
            "--request",
            request.label,
            "--no-downgrade",
            "--fetch",
            "--verify",
            "dist/*.whl",
        )
        return project.deploy(
            "1.0", *options, script="cat dist/* > deployed; rm -r dist", status=status
        )

    release("1.0", "api")
    release("1.1", "worker")
    release("2.0", "api", "worker")
    project.cli("2.0", "rollback", "staging", "--reason", "Errors.")
    rollback = (
        ChangeRequest.objects.first() if project.environment.report_only else approve_newest()
    )
    assert rollback.release.restores
    stored = tmp_path / "stored api 1.0"
    stored.unlink()
    assert "Cannot download" in deploy(rollback, status=1)
    stored.write_text("overwritten")
    assert "Restore the stored file" in deploy(rollback, status=1)
    assert not list(project.checkout.glob("dist/*api*"))
    stored.write_text("api1.0\n")
    deploy(rollback)
    assert project.deployed == ["api1.0", "worker1.1"]


def test_download_over_http(tmp_path):
    with serve(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nv1") as url:
        download_file(f"{url}/a[1].zip", str(tmp_path / "a"))
    assert (tmp_path / "a").read_text() == "v1"
    with (
        serve(b"HTTP/1.1 403 No\r\nContent-Length: 0\r\n\r\n") as url,
        pytest.raises(CommandError, match=r"/a\.zip: .*403"),
    ):
        download_file(f"{url}/a.zip?signature=secret", str(tmp_path / "a"))


@pytest.mark.parametrize(
    ("uri", "command"), [("s3://b/a", "aws s3 cp"), ("gs://b/a", "gcloud storage cp")]
)
def test_download_from_a_bucket(tmp_path, monkeypatch, uri, command):
    monkeypatch.setenv("PATH", str(tmp_path))
    with pytest.raises(CommandError, match="is not installed"):
        download_file(uri, str(tmp_path / "a"))
    program = tmp_path / command.split()[0]
    program.write_text('#!/bin/sh\necho "${0##*/} $1 $2 $3" > "$4"\n')
    program.chmod(0o755)
    download_file(uri, str(tmp_path / "a"))
    assert (tmp_path / "a").read_text() == f"{command} {uri}\n"


@report_only
def test_only_an_outage_excuses_an_unverified_file(project):
    project.commit("v1")
    project.write("v1")
    options = ("--verify", FILE, "--no-downgrade", "--fail-open")
    assert "does not exist" in project.deploy("v1", "--verify", FILE, status=1)
    assert "without the protection of --verify" in project.deploy("v1", *options)
    project.build("v1")
    project.write("rebuilt")
    project.deploy("v1", *options, status=1)
    assert "without the protection of --verify" in project.deploy(
        "v1", *options, "--url", CLOSED_URL
    )
    assert project.deployed == ["v1", "rebuilt"]


class TestDuringTheWait:
    @pytest.fixture
    def server(self, transactional_db, live_server):
        return live_server

    def test_changed_file_leaves_the_approval_unused(self, project):
        project.commit("v1")
        project.build("v1")
        project.cli("v1", "request", "staging")
        with ThreadPoolExecutor(1) as pool:
            job = pool.submit(project.deploy, "v1", "--verify", FILE, "--timeout", "60", status=1)
            wait_for(GateRequest.objects.exclude(change_request=None).exists)
            project.write("v2")
            request = approve_newest()
        assert "is not in release" in job.result()
        assert get_state(request) == "queued"
