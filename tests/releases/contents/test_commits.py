"""What is in a release: the commits that reach the environment with it."""

import pytest

from catalog.errors import InvalidInput
from releases.contents.commits import Commit, commits_between
from tests import factories


@pytest.fixture
def built(db):
    project = factories.staffed_project("payments")

    def build(version, *titles, artifact="api"):
        commits = [{"id": f"{title[:1]:0<40}", "title": title} for title in titles]
        return factories.version(project, artifact, version, commits=commits)

    return build


def titles(commits):
    return [each.title for each in commits]


def test_what_was_skipped_comes_along_and_what_runs_already_does_not(built):
    first, _, third = built("1", "a"), built("2", "c", "b"), built("3", "d")
    found = commits_between([(third, first.pk)])
    assert titles(found.new) == ["d", "c", "b"]
    assert (found.taken_back, found.unlisted) == ([], [])
    assert titles(commits_between([(third, None)]).new) == ["d", "c", "b", "a"]
    assert commits_between([(third, third.pk)]).new == []


def test_the_way_back_says_what_is_taken_back(built):
    first, second = built("1", "a"), built("2", "b")
    found = commits_between([(first, second.pk)])
    assert (titles(found.new), titles(found.taken_back)) == ([], ["b"])


def test_a_commit_that_several_artifacts_bring_stands_once(built):
    versions = [built("1", "a", artifact=name) for name in ("api", "worker")]
    [commit] = commits_between([(each, None) for each in versions]).new
    assert sorted(commit.artifacts) == ["api", "worker"]


def test_what_nobody_listed_is_said(built):
    first, second = built("1"), built("2", "b")
    found = commits_between([(second, None)])
    assert (titles(found.new), found.unlisted) == (["b"], ["api"])
    assert commits_between([(second, first.pk)]).unlisted == []


@pytest.mark.parametrize(
    ("repository", "url"),
    [
        ("https://github.com/acme/api", "https://github.com/acme/api/commit/abc"),
        (
            "https://gitlab.example.com/acme/api.git",
            "https://gitlab.example.com/acme/api/-/commit/abc",
        ),
        ("git@forge.example.com:acme/api.git", "https://forge.example.com/acme/api/commit/abc"),
        (
            "ssh://git@forge.example.com:2222/acme/api.git",
            "https://forge.example.com/acme/api/commit/abc",
        ),
        (
            "https://ci:secret@forge.example.com/acme/api",
            "https://forge.example.com/acme/api/commit/abc",
        ),
        ("javascript:alert(1)", ""),
        ("/srv/git/api", ""),
        ("", ""),
    ],
)
def test_a_commit_leads_to_where_the_forge_shows_it(repository, url):
    assert Commit("abc", "title", repository).url == url


def test_a_number_in_a_title_leads_to_its_pull_request():
    commit = Commit("abc", "Refund (#12), not A#3", "https://github.com/acme/api")
    assert commit.title_parts == [
        ("Refund (", ""),
        ("#12", "https://github.com/acme/api/issues/12"),
        ("), not A#3", ""),
    ]


@pytest.mark.parametrize(
    "commits",
    ["text", [{"id": "a"}], [{"id": "a", "title": "b\x00"}], [{"id": "a", "title": "b"}] * 501],
)
def test_commits_that_are_none_are_refused(commits, db):
    project = factories.staffed_project("payments")
    with pytest.raises(InvalidInput):
        factories.version(project, commits=commits)
