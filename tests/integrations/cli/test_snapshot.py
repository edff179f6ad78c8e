"""``gatehouse snapshot``."""

import json
import subprocess
import sys
from pathlib import Path

import pytest

from catalog.models import ArtifactVersion
from deployments.models import SnapshotSource
from deployments.views.snapshot_sources import DOCKER_RECIPE
from portal.models import IdempotencyKey
from tests import factories
from tests.deployments.sources.team import API, OTHER_DIGEST, SnapshotTeam
from tests.integrations.cli.test_client import CLIENT

pytestmark = pytest.mark.slow


@pytest.fixture
def team(db):
    return SnapshotTeam()


@pytest.fixture
def run(team, server, tmp_path):
    def run_cli(
        *args,
        stdin=b"",
        command=("snapshot", "production", "--source", "web-1"),
        token=team.host.token,
        client=CLIENT,
    ):
        environment = {
            "GATEHOUSE_URL": server.url,
            "GATEHOUSE_PROJECT": "orders",
            "GATEHOUSE_TOKEN": token,
        }
        result = subprocess.run(
            [sys.executable, "-I", client, *command, *args], cwd=tmp_path, env=environment, input=stdin,
            capture_output=True, check=False, timeout=60,
        )  # fmt: skip
        return result.returncode, result.stderr.decode()

    return run_cli


@pytest.mark.parametrize(
    "argument", ["our app/app-1.0.0.jar", "our app", "app.jar=our app/app-1.0.0.jar"]
)
def test_replaced_and_deleted_file(team, run, tmp_path, argument):
    team.deploy("app.jar", kind="package", uri="", digest=factories.digest("one"))
    file = tmp_path / "our app/app-1.0.0.jar"
    file.parent.mkdir()
    file.write_text("one")
    assert (run(argument), team.health) == ((0, ""), "in_sync")
    assert not IdempotencyKey.objects.exists()
    file.write_text("two")
    assert "Drift detected" in run(argument)[1]
    assert team.findings == [("changed_by_hand", "web-1/app.jar")]
    file.unlink()
    assert run(argument)[0] == 1
    assert ("not_running", "web-1/app.jar") in team.findings


@pytest.mark.parametrize("kind", ["file", "model"])
def test_folder_is_one_artifact(team, run, tmp_path, kind):
    (tmp_path / "www").mkdir()
    (tmp_path / "www/índex.html").write_text("one")
    arguments = "www", "--name", "site", "--kind", kind, "--version", "1"
    assert run(*arguments, command=["register"], token=factories.token(team.ci))[0] == 0
    team.upload(version := ArtifactVersion.objects.get())
    team.ship(team.request(version))
    assert (run("www/"), team.health) == ((0, ""), "in_sync")
    (tmp_path / "www/shell.php").write_text("two")
    assert run("www", "--exclude", "*.php") == (0, "")
    run("www")
    assert team.findings == [("changed_by_hand", "web-1/site")]


def test_formats_of_standard_input(team, run):
    [api] = team.deploy("api")
    reference = f"{api.uri}@{api.digest}"
    for content in (
        f"{reference}\n{reference}\n\n".encode(),
        f"{reference}\r\n".encode("utf-16"),
        f'[\r\n  "{reference}"\r\n]'.encode("utf-8-sig"),
        f"{api.uri}:1.0\t{api.digest}\n{reference}\t{api.digest}\n{reference}\tNone".encode(),
        f"{api.digest[7:]}  api\n".encode(),
        api.digest.encode(),
        f"[{api.uri}@{factories.digest('earlier index')} {reference}]".encode(),
        f'["{api.uri}@{OTHER_DIGEST}","{reference}"]'.encode(),
        json.dumps([[f"{api.uri}@{OTHER_DIGEST}", reference]], indent=2).encode(),
        json.dumps([[f"{api.uri}:1.0", api.digest], [reference, None]], indent=2).encode(),
    ):
        assert (run(stdin=content), team.health) == ((0, ""), "in_sync"), content
    assert "needs a second person" in run(reference, "--interval", "2h")[1]
    assert (run("-")[0], team.health) == (1, "problem")


def test_retired_release_is_not_already_deployed(team, run):
    team.deploy("api")
    team.retire("api")
    version, token = team.last_request.release.version, factories.token(team.ci)
    run("production", "--version", version, command=["request"], token=token)
    assert team.project.change_requests.filter(state="awaiting_approval").count() == 1


def test_tag_is_rejected(run):
    status, message = run("redis:7")
    assert (status, "redis:7 has no SHA-256 digest" in message) == (2, True)
    assert not SnapshotSource.objects.exists()


def test_containers_without_any_digest_are_reported(team, run):
    [api] = team.deploy("api")
    run(api.digest)
    status, output = run(stdin=f"{api.uri}:1.0\tNone\n".encode())
    assert (status, "web-1/api is not verified" in output) == (1, True)
    assert (team.health, team.findings) == ("unverified", [])


def test_digests_of_several_repositories_get_a_warning(team, run):
    [api] = team.deploy("api")
    for digest in (api.digest, OTHER_DIGEST):
        status, output = run(stdin=f"[{api.uri}@{api.digest} mirror.example/x@{digest}]".encode())
        assert (status, team.health) == (0, "in_sync")
        assert ("each on its own line" in output) == (digest == OTHER_DIGEST)


def test_json_list_of_containers_is_not_one_image(team, run):
    [api] = team.deploy("api")
    approved, changed = f"{api.uri}@{api.digest}", f"{api.uri}@{OTHER_DIGEST}"
    for content in (
        json.dumps([approved, f"redis@{OTHER_DIGEST}"]),
        json.dumps([approved, f"{api.uri}:hotfix@{OTHER_DIGEST}"]),
        json.dumps([approved, f"other.example/api@{OTHER_DIGEST}"]),
        json.dumps([approved, approved, changed]),
        json.dumps([approved, changed], indent=2),
    ):
        run(approved)
        output = run(stdin=content.encode())[1]
        assert (len(team.findings), "print it on one line" in output) == (1, "\n" in content)


@pytest.mark.parametrize("missing", ["\tNone", " null", " <none>", ""])
def test_sidecar_without_digest(team, run, missing):
    [api] = team.deploy("api")
    sidecar = f"\npublic.example/logs/router:stable{missing}\n"
    status, output = run(stdin=f"{api.uri}:1.0\t{api.digest}{sidecar}".encode())
    assert (status, "web-1/router is not verified" in output) == (1, True)

    target = {"executor": "manual", "sidecars": "public.example/logs/router"}
    team.review(team.manager.put(f"{API}target/", target, format="json").json())

    assert run(stdin=f"{api.uri}:1.0\t{api.digest}{sidecar}".encode()) == (0, "")
    assert team.health == "in_sync"
    assert "Drift detected" in run(stdin=f"{api.uri}:1.0\t{OTHER_DIGEST}{sidecar}".encode())[1]


@pytest.mark.parametrize("line", ["[]", "Error: password hunter2 is wrong", "api@sha256:abc"])
def test_odd_line_is_unknown(team, run, line):
    [api] = team.deploy("api")
    status, output = run(stdin=f"{line}\n{api.digest}".encode())
    assert (status, "not verified" in output, team.findings) == (1, True, [])
    assert (team.health, len(team.get()["runs"])) == ("unverified", 1)
    assert "hunter2" not in str(team.get())


def test_other_document_is_not_a_list_of_images(run):
    document = [{"Id": OTHER_DIGEST, "Os": "linux", "RootFS": {"Layers": [OTHER_DIGEST]}}]
    assert run(stdin=json.dumps(document, indent=2).encode())[0] == 2
    assert not SnapshotSource.objects.exists()


def test_docker_recipe_lists_a_container_whose_image_is_gone(tmp_path):
    script = "case $1 in ps) echo c1;; inspect) echo sha256:gone;; *) echo; exit 1;; esac"
    (tmp_path / "docker").write_text(f"#!/bin/sh\n{script}\n")
    (tmp_path / "docker").chmod(0o755)
    path = {"PATH": f"{tmp_path}:/usr/bin:/bin"}
    output = subprocess.check_output(["/bin/sh", "-c", DOCKER_RECIPE], env=path, text=True)
    assert output.split() == ["sha256:gone"]


def test_page_and_manual_have_same_docker_recipe():
    assert DOCKER_RECIPE in Path("docs/guides/drift.md").read_text()
