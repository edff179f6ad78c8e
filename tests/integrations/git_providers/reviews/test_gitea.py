"""Code review on a real Gitea, read with the token of a user who has only read access."""

import pytest

from tests.integrations.git_providers.reviews.scenario import DeliveryTeam, get_codes
from tests.support.gitea import GITEA, run_gitea
from tests.support.gitea_repository import GiteaRepository

pytestmark = [
    pytest.mark.slow,
    pytest.mark.no_rerun,
    pytest.mark.timeout(600),
    pytest.mark.requires(GITEA, reason="gitea is not installed", is_server=True),
]


@pytest.fixture
def repository():
    with run_gitea() as gitea:
        repository = GiteaRepository(gitea, "api")
        for name, permission in (("ann", "write"), ("ben", "write"), ("reader", "read")):
            repository.add_user(name, permission)
        yield repository


@pytest.fixture
def release(db, secrets, repository):
    """Return a function that deploys the main branch and returns the problems."""
    team = DeliveryTeam()
    (secrets / "gitea").write_text(repository.users["reader"].token)
    team.connect(repository.url, "gitea", secret="gitea")

    def release():
        request = team.check(repository.get_head())
        assert (request.state == "queued") == (request.code_review["status"] == "passed")
        return get_codes(team.ship(request))

    assert release() == ["no_base"]
    return release


def test_every_merge_style_passes(repository, release):
    styles = ["fast-forward-only", "squash", "merge", "rebase", "rebase-merge"]
    numbers = [repository.open_pull_request("ann", directory="café menu") for _ in styles]
    for number, style in zip(numbers, styles, strict=True):
        branch = repository.get_pull_request(number)["head"]["ref"]
        repository.users["ann"].call(
            "POST", f"{repository.api}/contents/é{number}.bin", branch=branch, content="AAEC"
        )
        repository.wait_for_push(number)
        repository.review("ben", number)
        repository.merge("ben", number, style)
        assert release() == [], style


def test_unreviewed_content_fails(repository, release):
    for code, reviewer, then in [
        ("changed_after_approval", "ben", lambda number, _: repository.push("ann", number)),
        ("dismissed", "ben", repository.dismiss),
        (
            "changes_requested",
            "ben",
            lambda number, _: repository.review("acme", number, "REQUEST_CHANGES"),
        ),
        ("no_write_access", "reader", lambda *_: None),
        ("direct_push", "ben", lambda *_: repository.commit("ann")),
    ]:
        number = repository.open_pull_request("ann")
        then(number, repository.review(reviewer, number))
        repository.merge("ann", number)
        assert release() == [code]

    number = repository.open_pull_request("ann")
    repository.push("ben", number, author={"name": "Ann", "email": "ann@example.com"})
    repository.review("ben", number)
    repository.merge("ann", number)
    assert release() == ["self_review"]


def test_review_covers_only_the_diff_that_was_shown(repository, release, tmp_path):
    def git(*arguments):
        return repository.git(tmp_path / "clone", *arguments, user="ann")

    repository.commit("ann", new_branch="lower")
    repository.merge_reviewed("ann", "ben", base="lower")
    repository.git(tmp_path, "clone", repository.url, "clone")
    git("push", "origin", "origin/lower:main")
    assert release() == ["direct_push"]

    repository.commit("ann", branch="lower")
    number = repository.open_pull_request("ann", base="lower")
    repository.review("ben", number)
    repository.users["ann"].call("PATCH", f"{repository.api}/pulls/{number}", base="main")
    repository.merge("ann", number)
    assert release() == ["changed_after_approval"]

    repository.gitea.call("PATCH", repository.api, has_pull_requests=True, allow_manual_merge=True)
    number = repository.open_pull_request("ann")
    repository.review("ben", number)
    git("pull")
    git("merge", "--no-ff", "--no-commit", repository.get_pull_request(number)["head"]["sha"])
    (tmp_path / "clone/README").write_text("Not reviewed")
    git("commit", "-am", "Merge")
    git("push")
    repository.merge("ann", number, "manually-merged", MergeCommitID=git("rev-parse", "HEAD"))
    assert release() == ["content_differs"]
