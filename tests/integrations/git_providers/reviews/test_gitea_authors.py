"""The authors that a real Gitea shows, under the Small team preset."""

import pytest

from tests.integrations.git_providers.reviews.scenario import DeliveryTeam
from tests.integrations.git_providers.reviews.test_gitea import pytestmark, repository  # noqa: F401 -- fixtures
from tests.releases.approvals.authors.test_difference import get_authors, needs_two_people
from tests.releases.team import author

ANN = {"name": "Ann", "email": "ann@example.com"}


@pytest.fixture
def git(repository):  # noqa: F811 -- a fixture
    repository.add_user("cai")
    return repository


@pytest.fixture
def release(db, secrets, git, tmp_path):
    """Return a function that deploys a branch with the commits that Git lists, and returns its authors."""
    team, clone = DeliveryTeam(3, "small-team"), tmp_path / "ci"
    (secrets / "gitea").write_text(git.users["reader"].token)
    team.connect(git.url, "gitea", secret="gitea")
    git.git(tmp_path, "clone", git.url, clone.name)

    def release(branch="main", *, has_gap=False):
        head, base = git.wait_for_log(git.get_head(branch)), team.heads.get("api")
        git.git(clone, "fetch")
        log = git.git(clone, "log", "--format=%H %ae %ce", f"{base}..{head}" if base else head)
        commits = [
            {
                "id": pk,
                "title": "Change",
                "authors": [author(first)],
                "committers": [author(second)],
            }
            for pk, first, second in map(str.split, log.splitlines())
        ]
        # The repository's first commit is from before the project.
        request = team.check(head, commits=commits if base else commits[:-1], other_commits=[])
        assert needs_two_people(request) == has_gap, request.gate_results.last().message
        assert "no commit by a person" not in team.read(request, team.ann)
        return get_authors(team, team.ship(request))

    git.commit("ben", author=ANN, committer=ANN)
    assert release() == {"ann", "ben"}
    return release


def test_writers_count_and_mergers_do_not(git, release):
    for style in ("squash", "merge", "rebase", "rebase-merge"):
        number = git.open_pull_request("ann")
        git.commit("ann")
        git.update_branch("cai", number)
        git.merge("cai", number, style)
        assert release() == {"ann"}, style

    for address in ({}, {"author": ANN, "committer": ANN}):
        number = git.open_pull_request("ann")
        git.push("ben", number, **address)
        git.merge("cai", number)
        assert release() == {"ann", "ben"}


def test_local_merges_and_other_branches_have_their_pushers(git, release, tmp_path):
    def run(*arguments, user="ann"):
        return git.git(tmp_path / "clone", *arguments, user=user)

    git.git(tmp_path, "clone", git.url, "clone")
    git.commit("ben", new_branch="topic", author=ANN, committer=ANN)
    run("fetch")
    run("merge", "--no-ff", "--no-edit", "origin/topic")
    run("push")
    assert release() == {"ann", "ben"}

    # A plain "git pull" makes the branch's previous head the second parent.
    run("commit", "--allow-empty", "-m", "Local")
    number = git.open_pull_request("ann")
    git.push("ben", number, author=ANN, committer=ANN)
    git.merge("cai", number)
    run("pull", "--no-rebase", "--no-edit")
    run("push")
    assert release() == {"ann", "ben"}

    git.gitea.call("PATCH", git.api, has_pull_requests=True, allow_manual_merge=True)
    number = git.open_pull_request("ann")
    run("pull")
    run("merge", "--no-ff", "--no-commit", git.get_pull_request(number)["head"]["sha"])
    (tmp_path / "clone/README").write_text("Added in the merge")
    run("commit", "-am", "Merge")
    run("push", user="cai")
    git.merge("ann", number, "manually-merged", MergeCommitID=run("rev-parse", "HEAD"))
    assert release() == {"ann", "cai"}

    git.commit("ben", new_branch="hotfix", author=ANN, committer=ANN)
    assert release("hotfix") == {"ann", "ben"}


def test_pushes_before_the_pull_request_count_or_need_two_people(git, release):
    def squash(head):
        pull = git.users["ann"].call("POST", f"{git.api}/pulls", title="A", base="main", head=head)
        git.merge("ann", pull["number"])

    git.wait_for_log(git.commit("ben", new_branch="lower", author=ANN, committer=ANN))
    git.wait_for_log(git.commit("ann", branch="lower", new_branch="upper"))
    squash("upper")
    assert release() == {"ann", "ben"}

    # Someone who only builds on the branch wrote none of it.
    git.wait_for_log(git.commit("ann", new_branch="feature"))
    git.users["ben"].call(
        "POST", f"{git.api}/branches", new_branch_name="copy", old_branch_name="feature"
    )
    squash("feature")
    assert release() == {"ann"}

    fork = git.users["ann"].call("POST", f"{git.api}/forks", name=git.name)["full_name"]
    file = {"content": "YQ==", "branch": "main", "new_branch": "forked"}
    git.users["ann"].call("POST", f"/repos/{fork}/contents/forked.txt", **file)
    squash("ann:forked")
    assert release(has_gap=True) == {"ann"}
