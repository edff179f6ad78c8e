"""Paths that a folder's comparison leaves out are visible."""

import pytest

from audit.models import Event
from tests import factories
from tests.deployments.sources.team import API
from tests.integrations.cli.test_snapshot import run, team
from tests.integrations.cli.test_snapshot_folders import deploy, register, released_client, write

__all__ = ["deploy", "register", "released_client", "run", "team", "write"]
pytestmark = pytest.mark.slow


@pytest.mark.parametrize("path", [".cache/huggingface/shell.php", "registered_model_meta"])
def test_download_metadata_outside_a_model_is_not_verified(
    team, run, write, deploy, released_client, path
):
    deploy(client=released_client)
    write(path)

    status, output = run("www")

    assert (status, team.health) == (1, "unverified")
    assert f"web-1/site is not verified. {path} is not part" in output
    assert (run("www", "--exclude", path.partition("/")[0]), team.health) == ((0, ""), "in_sync")


@pytest.mark.parametrize(("kind", "exclude"), [("model", []), ("file", ["/.cache"])])
def test_expected_download_metadata(team, run, write, deploy, kind, exclude):
    deploy(*exclude, options=["--kind", kind])
    write(".cache/huggingface/download.lock")
    assert (run("www"), team.health) == ((0, ""), "in_sync")


def test_download_metadata_beside_separate_artifacts(team, run, write):
    team.deploy("app.jar", kind="package", uri="", digest=factories.digest("one"))
    write("app.jar", ".cache/huggingface/shell.php", folder="lib")
    assert "web-1/lib is not verified" in run("lib")[1]


def test_patterns_of_the_host_are_shown_and_recorded(team, run, write, deploy):
    deploy()
    write("shell.php")
    for _ in range(2):
        assert run("www", "--exclude", "shell.php") == (0, "")
    assert "<code>shell.php</code>" in team.get_page().partition("Not compared on web-1")[2]
    assert team.get(f"{API}snapshot-sources/")["results"][0]["exclude"] == ["shell.php"]
    assert Event.objects.filter(type="deployments.source_excluded_paths").count() == 1
    run("www")
    assert "Not compared on" not in team.get_page()


def test_verify_explains_that_it_applies_no_exclusions(team, run, write, deploy, tmp_path):
    deploy("/log")
    arguments = "www", "--name", "site", "--environment", "production"
    fields = {"command": ["verify"], "token": factories.token(team.ci)}
    write("log/app.txt")
    status, output = run(*arguments, **fields)
    assert (status, "site 1, which excludes /log" in output) == (1, True)
    (tmp_path / "www/log/current").symlink_to("missing")
    assert "broken link. verify compares the whole folder" in run(*arguments, **fields)[1]
