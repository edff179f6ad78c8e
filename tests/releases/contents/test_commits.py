"""The commits that a release adds to or removes from an environment."""

import pytest

from catalog.errors import InvalidInput
from releases.contents.commits import Commit, get_commits_between
from tests import factories


@pytest.fixture
def built(db):
    project = factories.staffed_project("payments")

    def build(version, *titles, artifact="api"):
        commits = [{"id": f"{title[:1]:0<40}", "title": title} for title in titles]
        return factories.version(project, artifact, version, commits=commits)

    return build


def titles(commits):
    return [commit.title for commit in commits]


def test_commits_include_skipped_versions_and_exclude_deployed_ones(built):
    first, _, third = built("1", "a"), built("2", "c", "b"), built("3", "d")
    commits_diff = get_commits_between([(third, first.pk)])
    assert titles(commits_diff.new) == ["d", "c", "b"]
    assert (commits_diff.taken_back, commits_diff.unlisted) == ([], [])
    assert titles(get_commits_between([(third, None)]).new) == ["d", "c", "b", "a"]
    assert get_commits_between([(third, third.pk)]).new == []


def test_rollback_lists_reverted_commits(built):
    first, second = built("1", "a"), built("2", "b")
    commits_diff = get_commits_between([(first, second.pk)])
    assert (titles(commits_diff.new), titles(commits_diff.taken_back)) == ([], ["b"])


def test_commit_shared_by_artifacts_is_listed_once(built):
    versions = [built("1", "a", artifact=name) for name in ("api", "worker")]
    [commit] = get_commits_between([(version, None) for version in versions]).new
    assert sorted(commit.artifacts) == ["api", "worker"]


def test_artifact_without_commit_list_is_reported(built):
    first, second = built("1"), built("2", "b")
    commits_diff = get_commits_between([(second, None)])
    assert (titles(commits_diff.new), commits_diff.unlisted) == (["b"], ["api"])
    assert get_commits_between([(second, first.pk)]).unlisted == []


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
def test_commit_links_to_git_provider(repository, url):
    assert Commit("abc", "title", repository).url == url


def test_number_in_title_links_to_pull_request():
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
def test_invalid_commits_are_rejected(commits, db):
    project = factories.staffed_project("payments")
    with pytest.raises(InvalidInput):
        factories.version(project, commits=commits)


def test_commit_names_its_authors(db):
    authors = [
        {"name": "Ann", "email": "a@example.com"},
        {"login": "bo"},
        {"email": "c@example.com"},
    ]
    commits = [{"id": "a" * 40, "title": "Fix", "authors": authors}]
    version = factories.version(factories.staffed_project(), commits=commits)
    assert get_commits_between([(version, None)]).new[0].authors == ["Ann", "bo", "c@example.com"]
