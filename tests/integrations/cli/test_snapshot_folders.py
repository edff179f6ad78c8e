"""``gatehouse snapshot`` and ``gatehouse register`` with folders."""

import gzip
import os
import shutil
from pathlib import Path

import pytest

from catalog.models import ArtifactVersion
from deployments.findings.remediation import adopt_live_state
from integrations.cli.src.folders import compute_folder_digest, hash_folder
from models_registry.models import Finding
from tests import factories
from tests.integrations.cli.test_snapshot import run, team
from tests.models_registry.scenario import create_model

__all__ = ["run", "team"]
pytestmark = pytest.mark.slow

DRIFT = [("changed_by_hand", "web-1/site")]
FILES = ("index.php", "about.php", "vendor/psr/log/Log.php")


@pytest.fixture
def write(tmp_path):
    def write_files(*paths, content="one", folder="www"):
        for path in paths:
            file = tmp_path / folder / path
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_text(content)

    write_files(*FILES)
    return write_files


@pytest.fixture
def register(team, run, write):
    def register_folder(*exclude, version="1", options=(), **fields):
        patterns = [f"--exclude={pattern}" for pattern in exclude]
        arguments = "www", "--name", "site", "--version", version, *patterns, *options
        return run(*arguments, command=["register"], token=factories.token(team.ci), **fields)

    return register_folder


@pytest.fixture
def deploy(team, register):
    def deploy_folder(*exclude, **fields):
        status, output = register(*exclude, **fields)
        assert status == 0, output
        team.upload(version := ArtifactVersion.objects.first())
        team.ship(team.request(version))
        return version

    return deploy_folder


@pytest.fixture
def released_client(tmp_path):
    archive = Path(__file__).parents[2] / "upgrades/6e406d10/gatehouse.py.gz"
    (path := tmp_path / "released.py").write_bytes(gzip.decompress(archive.read_bytes()))
    return path


@pytest.mark.parametrize("size", [0, 300])
def test_drift_names_the_files(team, run, write, deploy, tmp_path, size):
    write(*(f"lib/{number}.php" for number in range(size)))
    deploy()
    write("shell.php", "index.php", content="two")
    (tmp_path / "www/about.php").unlink()
    files = "shell.php (added), about.php (missing) and index.php (changed)"

    assert run("www", "--dry-run") == (0, f"gatehouse: Drift detected: web-1/site: {files}\n")
    assert team.findings == []
    run("www")

    assert files in Finding.objects.get().sentence
    assert "<code>shell.php</code>" in team.get_page(f"/findings/{Finding.objects.get().pk}/")


def test_model_from_a_registry_names_its_files(team, run, write, tmp_path):
    model, files = create_model(team.project), hash_folder(str(tmp_path / "www"))
    [version] = team.deploy(model.name, kind="model", uri="", digest=compute_folder_digest(files))
    model.versions.create(
        number=1,
        artifact_version=version,
        intake="complete",
        digest_basis="files",
        files=[*files.values()],
    )
    assert run("www") == (0, "")
    write("index.php", content="two")
    assert "web-1/credit-risk: index.php (changed)" in run("www")[1]


def test_replaced_folder_is_recognized_by_its_location(run, write, deploy, tmp_path):
    deploy()
    run("www")
    shutil.rmtree(tmp_path / "www")
    write(*(f"{number:02}\n.js" for number in range(60)))
    output = run("www")[1]
    assert "web-1/site: 00?.js (added)" in output
    assert "and 43 more" in output


def test_registered_cache_can_change(team, run, write, register, deploy, tmp_path):
    write("__pycache__/app.pyc")
    register(version="0")
    version = deploy("__pycache__")
    assert {row.digest for row in ArtifactVersion.objects.all()} == {version.digest}
    write("__pycache__/app.pyc", "lib/__pycache__/other.pyc", content="two")
    assert (run("www"), team.health) == ((0, ""), "in_sync")
    shutil.rmtree(tmp_path / "www/__pycache__")
    assert (run("site=www", "--exclude", "__pycache__"), team.health) == ((0, ""), "in_sync")
    assert "<code>__pycache__</code>" in team.get_page(f"/artifact-versions/{version.pk}/")


@pytest.mark.parametrize("pattern", ["/log", "./log", "/log/", "log/**"])
def test_top_folder_is_excluded_but_not_its_namesake(team, run, write, deploy, pattern):
    deploy(pattern)
    write("log/2027/app.txt")
    assert (run("www"), team.health) == ((0, ""), "in_sync")
    write("vendor/psr/log/Log.php", content="two")
    assert "web-1/site: vendor/psr/log/Log.php (changed)\n" in run("www")[1]


def test_patterns_on_the_host_still_match_from_the_right(team, run, write, deploy):
    deploy()
    write("log/app.txt")
    assert run("www", "--exclude", "www/log") == (0, "")
    assert "log/app.txt (added)" in run("www", "--exclude", "/log")[1]
    output = run("www", "--exclude", "log")[1]
    assert "vendor/psr/log/Log.php (missing)" in output
    assert "Use register --exclude instead" in output


def test_registration_explains_its_patterns(register, tmp_path):
    assert "Did you mean log/**?" in register("^log/.*$")[1]
    assert not ArtifactVersion.objects.exists()
    status, output = register("log/", "Cache", options=["--output", "json"])
    assert (status, "'Cache' matches no registered file" in output) == (0, True)
    assert "1 of 3 files out of snapshots, such as vendor/psr/log/Log.php" in output
    assert register("Cache", "log/")[0] == 0
    for patterns in (["log/"], []):
        status, output = register(*patterns)
        assert (status, "other exclusions" in output) == (1, True)
    (tmp_path / "www/storage").symlink_to("missing")
    assert "add --exclude /storage" in register(version="2")[1]
    assert register("/storage", version="2")[0] == 0


def test_new_label_does_not_hide_drift(team, run, write, register, deploy):
    deploy()
    write("shell.txt")
    assert register("*.txt", version="2")[0] == 0
    run("www")
    assert team.findings == DRIFT


@pytest.mark.parametrize("target", [None, "missing", "run", ".", "x" * 300])
def test_odd_entry_is_unknown_and_hides_no_drift(team, run, write, deploy, tmp_path, target):
    [worker] = team.deploy("worker")
    deploy()
    entry = tmp_path / "www/run"
    os.mkfifo(entry) if target is None else entry.symlink_to(target)
    arguments = "www", worker.digest

    status, output = run(*arguments)

    assert (status, team.findings, team.health) == (1, [], "unverified")
    assert "web-1/site is not verified. Cannot read run: " in output
    assert "--exclude" in output
    assert [row["artifact"] for row in team.get()["runs"]] == ["worker"]
    assert (run(*arguments, "--exclude", "run"), team.health) == ((0, ""), "in_sync")
    write("shell.php")
    assert "web-1/site: shell.php (added)" in run(*arguments)[1]


def test_unreadable_file_is_not_missing(team, run, deploy, tmp_path):
    deploy()
    (tmp_path / "www/about.php").unlink()
    (tmp_path / "www/about.php").symlink_to("x" * 300)
    for argument in ("www", "site=www/about.php"):
        assert "web-1/site is not verified" in run(argument)[1]
        assert (team.findings, team.health) == ([], "unverified")


def test_rollout_applies_the_exclusions_of_each_version(team, run, write, deploy, tmp_path):
    write("old.pyc")
    deploy("*.pyc")
    shutil.copytree(tmp_path / "www", tmp_path / "old")
    write("old.pyc", "new.pyc", folder="old", content="two")
    write("index.php", content="two")
    deploy("/log", version="2")
    write("log/app.txt")
    assert (run("old"), team.health) == ((0, ""), "unverified")
    assert (run("www"), team.health) == ((0, ""), "in_sync")
    assert "index.php (changed)" in run("old")[1]


def test_adopted_folder_keeps_its_exclusions(team, run, write, deploy):
    deploy("/log")
    write("hotfix.php", "log/app.txt")
    run("www")
    request = adopt_live_state(Finding.objects.get(), reason="Needed.", by=team.ben)
    team.upload(ArtifactVersion.objects.first())
    team.ship(team.refresh(request))
    assert (run("www"), team.health) == ((0, ""), "in_sync")


def test_released_client_and_its_versions(team, run, write, deploy, released_client):
    deploy(client=released_client)
    write("app.log")
    for fields in ({"client": released_client}, {}):
        assert (run("www", "--exclude", "*.log", **fields), team.health) == ((0, ""), "in_sync")
        assert run("www", **fields) == (0, "gatehouse: Drift detected: web-1/site\n")


def test_files_of_folders_do_not_count_as_items(run, write, released_client):
    for folder in "abcdef":
        write(*(f"{number}.txt" for number in range(170)), folder=folder, content=folder)
    for fields in ({"client": released_client}, {}):
        status, output = run(*"abcdef", **fields)
        assert (status, output.count("Unbound workload")) == (0, 6)
