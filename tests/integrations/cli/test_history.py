"""The history of a change, with the real CLI: first releases, merges, claims and file names."""

import subprocess

import pytest

from catalog.models import ArtifactVersion, Environment, Project
from releases.models import Release
from tests import factories
from tests.integrations.cli.history import repository

__all__ = ["repository"]

pytestmark = pytest.mark.slow

LONG_AGO = "2024-01-01T00:00:00Z"
COLLEAGUE = [{"email": "colleague@example.com"}]


@pytest.fixture(params=["current", "released"])
def cli(request, repository):
    if request.param == "released":
        repository.use_released_cli()
    return request.param


def claim(repository, commit, /, **fields):
    commits = [{"id": commit, "title": "Made up", "authors": COLLEAGUE}]
    return factories.version(
        repository.project,
        "api",
        "manual",
        commit=commit,
        authors=COLLEAGUE,
        commits=commits,
        **fields,
    )


def test_first_release_lists_every_commit_unless_it_names_the_running_one(repository):
    old = repository.commit("ben", date=LONG_AGO)
    repository.git("tag", "v1.0.0")
    new = {repository.commit("ann", date=LONG_AGO) for _ in range(3)}
    first = repository.build()
    assert "--since v1.0.0" in repository.output
    change = repository.compare(None, first)
    assert (change.commits, change.authors) == ({old, *new}, {"ben": {old}, "ann": new})

    change = repository.compare(None, repository.build("--since", "v1.0.0", digest=first.digest))
    assert (change.commits, change.authors) == (new, {"ann": new})
    [claim] = change.history.claimed_starts
    assert (claim.node.base, claim.version.registered_by) == (old, repository.ci)
    assert not claim.node.rests_on_claim
    assert change.shown.notes and not change.shown.is_incomplete


def test_running_commit_does_not_clear_those_who_may_have_named_it(repository):
    repository.commit("ben", "ci.sh", "gatehouse ship\n")
    repository.commit("mal", "ci.sh", "gatehouse ship --since live\n")
    repository.git("tag", "live")
    repository.commit("ann")
    first = repository.build("--since", "live", GITHUB_ACTOR="starter")
    Environment.objects.update(protected=False)
    assert repository.compare(None, first).authors.keys() == {"ann"}
    Environment.objects.update(protected=True)
    repository.commit("cy")
    second = repository.build("--since", "live")
    assert second.authors_since == first.commit
    assert repository.compare(None, second).authors.keys() == {"ann", "cy", "mal", "starter"}
    later = repository.compare(first, second)
    assert later.authors.keys() == {"cy"} and not later.history.claimed_starts


def test_since_cannot_skip_commits_after_a_registered_version(repository):
    repository.commit("ann")
    deployed = repository.build()
    hidden = repository.commit("mal")
    for _ in range(2):
        repository.commit("ann")
        assert "mal" in repository.compare(deployed, repository.build("--since", hidden)).authors


def test_truncated_history_names_a_commit_of_every_author(repository):
    old = repository.commit("ben")
    entry = "commit refs/heads/main\ncommitter ann <ann@example.com> now\ndata 1\nx\n"
    stream = f"{entry}from {old}\n{entry * 510}".encode()
    command = ["git", "fast-import", "--quiet", "--date-format=now"]
    subprocess.run(command, input=stream, cwd=repository.path, check=True)
    change = repository.compare(None, repository.build())
    assert change.authors == {"ann": set(), "ben": set()}
    assert {credit.latest_commit for credit in change.history.credits} == {old, repository.head}
    assert "Only 500 commits" in change.shown.notes[0]


def test_older_commit_that_is_built_last_is_older(repository, cli):
    first, second = repository.commit("ann"), repository.commit("ben")
    newer, older = repository.build(), repository.build(at=first)
    assert repository.compare(newer, older).step.undone
    forward = repository.compare(older, newer)
    assert not forward.step.undone and forward.authors == {"ben": {second}}
    third = repository.commit("cy")
    version = repository.build()
    assert repository.compare(newer, version).authors == {"cy": {third}}
    assert version.authors_since == (second if cli == "current" else first)


@pytest.mark.usefixtures("cli")
def test_pull_request_builds_and_rebuilds_add_no_commits(repository):
    first = repository.commit("ann")
    deployed = repository.build()
    rebuild = repository.compare(deployed, repository.build())
    assert not (rebuild.commits or rebuild.history.commits)
    assert rebuild.authors == {"ann": {first}}
    for number in range(60):
        factories.version(
            repository.project,
            "api",
            f"pr-{number}",
            authors_since=deployed.commit,
            by=repository.ci,
        )
    commit = repository.commit("ben")
    change = repository.compare(deployed, repository.build())
    assert (change.commits, change.authors) == ({commit}, {"ben": {commit}})


@pytest.mark.parametrize("edit", ["nothing", "adds", "discards"])
def test_merge_counts_only_if_it_changes_the_paths_itself(repository, edit):
    Project.objects.update(source_paths={"api": ["api"]})
    repository.commit("ann", "api/main")
    deployed = repository.build()
    repository.git("switch", "-c", "web")
    repository.commit("wes", "web/main")
    repository.git("switch", "main")
    repository.commit("ann", "api/main")
    repository.git("merge", "--no-commit", "web")
    if edit == "discards":
        repository.git("checkout", "web", "--", "api")
    repository.commit("wes", "api/extra" if edit == "adds" else "web/extra")
    assert ("wes" in repository.compare(deployed, repository.build()).authors) == (
        edit != "nothing"
    )


def test_claim_hides_no_commit_from_the_next_build(repository, cli):
    repository.commit("ann")
    deployed = repository.build()
    repository.commit("ben")
    repository.build()
    manual = claim(repository, repository.commit("mal"), authors_since=deployed.commit)
    repository.commit("ann")
    version = repository.build()
    for running in (deployed, manual):
        change = repository.compare(running, version)
        assert "ben" in change.authors
        if cli == "current":
            assert change.authors["mal"] == {manual.commit}
            assert "Made up" not in change.history.commits.values()
        else:
            assert manual in change.history.versions
            assert change.history.claimed_starts[0].node.rests_on_claim


def test_ci_replaces_the_history_of_a_claim_that_it_repeats(repository):
    repository.commit("ann")
    deployed = repository.build()
    manual = claim(repository, "f" * 40, authors_since=deployed.commit)
    skipped = repository.commit("ben")
    repository.build()
    commit = repository.commit("mal")
    version = repository.build(label=manual.version, digest=manual.digest)
    assert (version.commit, version.registered_by) == (commit, manual.registered_by)
    change = repository.compare(deployed, version)
    assert change.authors == {"ben": {skipped}, "mal": {commit}, "colleague": set()}
    assert change.commits == {skipped, commit}


def test_claim_does_not_fix_the_starting_commit(repository):
    start = repository.commit("ben", date=LONG_AGO)
    claim(repository, "f" * 40, starting_commit=repository.commit("mal"), repository="")
    repository.commit("ann")
    assert repository.build().starting_commit == start


def test_reuse_skips_claims(repository):
    Project.objects.update(source_paths={"api": ["api"]})
    commit = repository.commit("ann")
    built = repository.build()
    claim(repository, commit)
    repository.run("release", "--reuse", "api")
    assert Release.objects.get().artifact_versions.get() == built


def test_versioned_files_are_one_artifact_that_the_full_name_selects(repository):
    for label, author in (("1.1.0", "ann"), ("1.2.0", "ben")):
        name = f"reports-{label}.tar.gz"
        commit = repository.commit(author, name)
        repository.run("register", name, "--version", label)
    new, old = ArtifactVersion.objects.filter(artifact__name="reports.tar.gz")
    assert repository.compare(old, new).authors == {"ben": {commit}}
    repository.run("release", "--version", "1.2.0", "--artifact", name, "--expect", name)
    repository.run("release", "--version", "2", "--reuse", f"{name}=1.2.0")

    globs = {"full": name, "glob": "reports-*", "short": "reports.tar.gz", "other": "reports-2.*"}
    gates = [
        {"name": gate, "expression": "item.kind == 'image'", "applies_to": {"artifacts": [glob]}}
        for gate, glob in globs.items()
    ]
    repository.scenario.policy("named", gates=gates)
    failed = repository.scenario.submit(new).gate_results.filter(outcome="fail")
    assert {result.name for result in failed} == {"full", "glob", "short"}


def test_files_keep_their_full_name_where_the_short_one_would_conflict(repository):
    names = ["runtime-3.11.zip", "runtime-3.12.zip", "old-1.0.zip"]
    for name in names:
        repository.commit("ann", name)
    repository.run("register", names[2], "--name", names[2])
    for name in (*names, names[0]):
        repository.run("register", name)
    stored = ArtifactVersion.objects.order_by("pk").values_list("artifact__name", flat=True)
    assert list(stored) == ["old-1.0.zip", "runtime.zip", "runtime-3.12.zip"]
