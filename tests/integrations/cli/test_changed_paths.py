"""The paths that the CLI reports, compared with Git."""

from itertools import permutations

import pytest

from releases.contents.changed_paths import find_changed_paths
from tests.integrations.cli.history import repository

__all__ = ["repository"]

pytestmark = pytest.mark.slow


def test_paths_between_any_two_builds_include_what_git_shows(repository):
    repository.commit("ann", "migrations/1.sql")
    builds = [repository.build()]
    repository.git("mv", "migrations/1.sql", "moved.sql")
    repository.commit("ann", "données/a b.txt")
    builds.append(repository.build())
    repository.git("switch", "-c", "hotfix", builds[0].commit)
    repository.commit("ben", "fix.py")
    builds.append(repository.build())
    repository.git("switch", "main")
    repository.git("merge", "--no-commit", "hotfix")
    repository.commit("ben", "migrations/only-in-the-merge.sql")
    builds.append(repository.build())
    for old, new in permutations(builds, 2):
        diff = repository.git("diff", "--name-only", "--no-renames", "-z", old.commit, new.commit)
        assert find_changed_paths([(new, old.pk)])[0] >= set(filter(None, diff.split("\0")))
    assert find_changed_paths([(builds[1], builds[0].pk), (builds[0], None)]) == [
        {"migrations/1.sql", "moved.sql", "données/a b.txt"},
        None,
    ]


def test_submodules_unusual_names_and_the_limit(repository):
    repository.commit("ann")
    first = repository.build()
    repository.git("update-index", "--add", "--cacheinfo", f"160000,{'a' * 40},db")
    repository.commit("ann", "migrations/line\nbreak.sql")
    second = repository.build()
    for number in range(3000):
        (repository.path / f"{number}.txt").touch()
    repository.git("add", "*.txt")
    repository.commit("ann")
    assert find_changed_paths([(second, first.pk), (repository.build(), second.pk)]) == [
        {"db/", "migrations/line?break.sql"},
        None,
    ]


def test_each_commit_has_its_own_paths_and_a_merge_only_those_that_it_edits(repository):
    repository.commit("ann", "migrations/1.sql")
    repository.git("switch", "-c", "topic")
    repository.commit("ben", "données/a b.txt")
    repository.git("switch", "main")
    repository.commit("ann", "README")
    repository.git("merge", "--no-ff", "--no-commit", "topic")
    repository.commit("cai", "migrations/only-in-the-merge.sql")
    repository.git("switch", "topic")
    repository.commit("ben", "b.txt")
    repository.git("switch", "main")
    repository.git("merge", "--no-ff", "--no-edit", "topic")

    commits = repository.build().commit_list.commits

    assert sorted(row["paths"] for row in commits) == [
        [],
        ["README"],
        ["b.txt"],
        ["données/a b.txt"],
        ["migrations/1.sql"],
        ["migrations/only-in-the-merge.sql"],
    ]
