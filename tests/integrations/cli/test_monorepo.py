"""Monorepos and matrix builds, with the real CLI and real Git histories."""

import json

import pytest

from catalog.models import ArtifactVersion, Project
from releases.models import Release
from tests.integrations.cli.test_client import checkout, git, run
from tests.integrations.cli.test_descriptions import BAKE

__all__ = ["checkout", "run"]

pytestmark = pytest.mark.slow


def commit(checkout, author, path, text=""):
    file = checkout / path
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(text or author)
    git(checkout, "add", path)
    git(checkout, "commit", "--quiet", "-m", author, **identity(author))


def identity(name):
    return dict.fromkeys(("GIT_AUTHOR_EMAIL", "GIT_COMMITTER_EMAIL"), f"{name}@example.com")


def register(run, name, number, **options):
    image = f"registry.example.com/{name}@sha256:{number:064x}"
    result = run("register", image, "--version", str(number), **options)
    assert result.returncode == 0, result.stderr
    version = ArtifactVersion.objects.first()
    authors = {author["email"].partition("@")[0] for author in version.authors}
    return authors, version.source_paths, result.stderr


def test_authors_are_counted_under_the_source_paths(run, checkout):
    Project.objects.update(source_paths={"api": ["api", "libs"], "*": ["typo"]})
    commit(checkout, "dana", "api/main.py")
    commit(checkout, "lee", "libs/money.py")
    commit(checkout, "tom", "api-docs/index.md")
    assert register(run, "api", 1, at=checkout / "api") == ({"dana", "lee"}, ["api", "libs"], "")

    # A plain "git log -- api" skips this branch, because main has the same change.
    git(checkout, "switch", "--quiet", "-c", "side")
    commit(checkout, "sam", "api/main.py", "same")
    git(checkout, "switch", "--quiet", "main")
    commit(checkout, "dana", "api/main.py", "same")
    git(checkout, "merge", "--quiet", "--no-edit", "side", **identity("dana"))
    assert register(run, "api", 2)[0] == {"dana", "sam"}

    commit(checkout, "tom", "Dockerfile")
    authors, paths, warning = register(run, "api", 3)
    assert (authors, paths) == (set(), ["api", "libs"]) and "no commit changed api, libs" in warning
    [outside] = ArtifactVersion.objects.first().commit_list.outside_commits
    assert (outside["authors"][0]["email"], outside["paths"]) == ("tom@example.com", ["Dockerfile"])

    authors, paths, warning = register(run, "worker", 3)
    assert "tom" in authors and not paths and "typo does not exist" in warning


def test_pipeline_files_count_even_if_some_do_not_exist(run, checkout):
    Project.objects.update(source_paths={"*": ["api"]}, pipeline_files=["Dockerfile", "deploy.sh"])
    commit(checkout, "dana", "api/main.py")
    commit(checkout, "tom", "deploy.sh")
    commit(checkout, "lee", "billing/main.py")

    assert register(run, "api", 1) == ({"dana", "tom"}, ["Dockerfile", "api", "deploy.sh"], "")


def test_only_an_unchanged_artifact_is_reused(run, checkout):
    Project.objects.update(source_paths={"api": ["api"], "worker": ["worker"]})
    commit(checkout, "tom", "worker/main.py")
    register(run, "worker", 1)
    commit(checkout, "dana", "api/main.py")
    register(run, "api", 2)
    result = run("release", "--version", "2", "--reuse", "api,worker")
    assert result.returncode == 0, result.stderr
    assert set(map(str, Release.objects.get().items.all())) == {"api 2", "worker 1"}

    commit(checkout, "dana", "worker/main.py")
    stale = run("release", "--version", "3", "--reuse", "api,worker")
    assert stale.returncode == 2 and "worker changed after version 1" in stale.stderr
    unknown = run("release", "--version", "3", "--reuse", "web")
    assert unknown.returncode == 2 and "no source paths" in unknown.stderr
    assert run("release", "--version", "3", "--reuse", "api,worker=1").returncode == 0


def test_bake_images_are_registered_and_half_a_matrix_is_not_released(run, checkout):
    (checkout / "bake.json").write_text(json.dumps(BAKE))
    ambiguous = run("register", "bake.json", "--report", "report.xml")
    assert ambiguous.returncode == 2 and "--bake-target" in ambiguous.stderr
    run("register", "bake.json", "--bake-target", "api", "--report", "report.xml")
    half = run("release", "--expect", "payments-api,payments-worker")
    assert half.returncode == 2 and "not registered for payments-worker" in half.stderr
    assert not Release.objects.exists()

    result = json.loads(run("register", "bake.json", "--output", "json").stdout)
    names = [item["artifact"] for item in result["artifact_versions"]]
    assert names == ["payments-api", "payments-worker"]
    assert run("release", "--expect", "payments-api").returncode == 0
    assert Release.objects.get().items.count() == ArtifactVersion.objects.count() == 2


def test_wheel_is_named_after_its_distribution_unless_registered_by_file_name(run, checkout):
    old, new = "pay_sdk-1.4.1-py3-none-any.whl", "pay_sdk-1.4.2-py3-none-any.whl"
    for name in (old, new):
        (checkout / name).write_text(name)
    run("register", old, "--name", old)
    again = run("register", old)
    assert f"{old} 1.4.2 is already registered" in again.stdout
    assert "has version 1.4.1, not 1.4.2" in again.stderr

    without_git = run("register", new, GATEHOUSE_VERSION="", PATH="")
    assert "Registered pay-sdk 1.4.2" in without_git.stdout
    assert "Release 1.4.2: pay-sdk." in run("release", "--artifact", new).stdout
