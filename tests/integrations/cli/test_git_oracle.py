"""For random histories and any order of builds, commits, authors and order are what Git says."""

import os
import random
from itertools import permutations

import pytest

from catalog.models import Project
from tests.integrations.cli.history import repository

__all__ = ["repository"]

pytestmark = pytest.mark.slow

IS_DRILL = bool(os.environ.get("GATEHOUSE_TORTURE"))
PEOPLE = ("ann", "ben", "cy", "dee", "eli")
DIRECTORIES = ("api", "web", "libs")
PATHS = {"api": ["api", "libs"], "web": ["web"], "all": []}
MOVES = ("commit", "merge", "updated merge", "squash", "revert", "hotfix")


def make_history(repository, rng, rounds):
    """Return the commits that can be built."""

    def commit():
        path = f"{rng.choice(DIRECTORIES)}/{next(repository.numbers)}"
        return repository.commit(rng.choice(PEOPLE), path)

    def git(*args):
        return repository.git(*args, by=rng.choice(PEOPLE))

    date = rng.choice(["", "2020-01-01T00:00:00Z"])
    *_, root = (repository.commit("founder", f"{name}/main", date=date) for name in DIRECTORIES)
    main = [root]
    for index, move in enumerate(rng.sample(MOVES * rounds, len(MOVES) * rounds)):
        branch = f"branch-{index}"
        if move not in {"commit", "revert"}:
            git("switch", "-c", branch, rng.choice(main))
            commit()
            git("merge", "--no-edit", "main" if move == "updated merge" else branch)
            commit()
            git("switch", "main")
        commit()
        if move == "revert":
            git("revert", "--no-edit", "HEAD")
        elif move == "squash":
            git("merge", "--squash", branch)
            git("commit", "-m", f"Squash {branch}")
        elif move.endswith("merge"):
            git("merge", "--no-ff", "--no-edit", branch)
        main.append(repository.head)
    return git("rev-list", "--topo-order", "--branches", f"^{root}").split()


def read_log(repository, deployed, version):
    """Return commit → author. These merges change nothing themselves."""
    paths = PATHS[version.artifact.name]
    options = ["--no-merges", "--full-history", "--", *paths] if paths else []
    excluded = [f"^{deployed.commit}"] if deployed else []
    log = repository.git("log", "--format=%H %an", version.commit, *excluded, *options)
    return dict(map(str.split, log.splitlines()))


def is_rebuild(repository, deployed, version):
    """Return whether the deployed version contains the commit, and it was built twice."""
    if not deployed or version.artifact.versions.filter(commit=version.commit).count() == 1:
        return False
    return repository.git("merge-base", deployed.commit, version.commit) == version.commit


def check_change(repository, deployed, version):
    change, log = repository.compare(deployed, version), read_log(repository, deployed, version)
    assert change.commits == log.keys() <= change.history.commits.keys()
    if is_rebuild(repository, deployed, version):  # it keeps the authors of its commit
        log = read_log(repository, None, version)
    assert change.authors == {
        name: {key for key in log if log[key] == name} for name in log.values()
    }
    assert not (change.history.claimed_starts or change.shown.notes or change.shown.unlisted)
    if deployed:
        removed = read_log(repository, version, deployed)
        assert {commit.id for commit in change.shown.taken_back} == removed.keys()
        fork = repository.git("merge-base", deployed.commit, version.commit)
        is_related = (fork == version.commit) != (fork == deployed.commit)
        goes_back = fork == version.commit if is_related else deployed.pk > version.pk
        assert change.step.is_downgrade_from(*change.step.present) == goes_back
        assert bool(change.step.undone) == goes_back


@pytest.mark.drill
@pytest.mark.parametrize("seed", range(10 if IS_DRILL else 1))
def test_changes_match_git_log(repository, seed):
    rounds = 2 if IS_DRILL else 1
    rng = random.Random(seed)
    Project.objects.update(source_paths=PATHS)
    commits = make_history(repository, rng, rounds)
    for name in PATHS:
        built = rng.sample(commits, 4 * rounds)
        versions = [repository.build(at=commit, name=name) for commit in (*built, built[0])]
        for deployed, version in permutations([None, *versions], 2):
            if version:
                check_change(repository, deployed, version)
