"""Rebases, suggestions and pushers at GitHub and GitLab."""

import pytest

from catalog.artifacts.author_accounts import needs_account
from catalog.errors import InvalidInput
from integrations.git_providers.reviews.origins import fetch_commit_origin
from integrations.git_providers.secrets import get_api_url
from integrations.git_providers.sync import build_repository_client, sync_repository
from tests.integrations.git_providers.reviews.test_pull_requests import both, find_problem

BEN, BOT, RENOVATE = "ben@example.com", "bot@renovateapp.com", "renovate[bot]"


def fetch_origin(team, commit):
    origin = fetch_commit_origin(team.repository, build_repository_client(team.repository), commit)
    return origin and ({row.get("login") for row in origin.writers} - {None}, origin.merged_by)


@both
@pytest.mark.parametrize("style", ["merge", "rebase"])
def test_approval_survives_an_update_with_the_same_diff(team, git, style):
    for index, (user, extra, approved, expected) in enumerate(
        [
            ("ann", [], 0, ""),
            ("ben", [], 0, ""),
            ("ann", ["x"], 0, "changed_after_approval"),
            ("ben", ["y"], 1, "self_review"),
        ]
    ):
        old, base, email = (
            git.commit(f"own{index}"),
            git.push(f"other{index}"),
            f"{user}@example.com",
        )
        if style == "merge":
            new = git.commit(f"other{index}", *extra, parents=[old, base], email=email)
        else:
            new = git.commit(f"own{index}", *extra, committer=email)
        git.squash(("ann", old), (user, new), approved=approved)
        assert find_problem(team, git, base) == expected, index


@both
def test_rebase_does_not_hide_an_earlier_push(team, git):
    old, base = git.commit("a"), git.push("b")
    git.squash(("ben", old), ("ben", git.commit("a", committer=BEN)))
    assert find_problem(team, git, base) == "self_review"
    git.pull["created_at"] = "2026-12-01T10:00:11Z"
    assert find_problem(team, git, base) == "self_review"

    first = git.commit("c")
    second, base = git.commit("d", parents=[first]), git.push("e")
    git.squash(("ben", first), ("ann", second), ("ann", git.commit("c", "d")))
    git.pull["created_at"] = "2026-12-01T10:00:11Z"
    assert find_problem(team, git, base) == "self_review"


@both
def test_suggestion_needs_another_eligible_person(team, git):
    for index, (suggester, applier, expected) in enumerate(
        [
            (BEN, "ann", ""),
            ("136622811+coderabbitai[bot]@users.noreply.github.com", "ann", ""),
            (BEN, "ben", "self_review"),
            (BEN, RENOVATE, "self_review"),
            (BEN, "stranger", "self_review"),
        ]
    ):
        base, first = git.head, git.commit(f"a{index}")
        people = {"email": suggester, "committer": "ann@example.com"} if git.is_gitlab else {}
        message = f"Apply suggestion\n\nCo-authored-by: S <{suggester}>"
        second = git.commit(f"b{index}", parents=[first], message=message, **people)
        git.squash(("ann", first), (applier, second))
        assert find_problem(team, git, base) == expected, index


@pytest.mark.parametrize("git", ["gitlab"], indirect=True)
def test_gitlab_note_that_is_late_or_missing(team, git):
    base, first = git.head, git.commit("a")
    git.squash(("ann", first), ("ann", git.commit("b", parents=[first])))
    approval = {"user": {"id": 0, "username": "ben"}}
    for _ in ("late", "missing"):
        for time, expected in (
            ({}, "approval_time_unknown"),
            ({"approved_at": "2026-12-01T10:00:05Z"}, "changed_after_approval"),
            ({"approved_at": "2026-12-01T10:00:15Z"}, ""),
        ):
            git.respond("/merge_requests/1/approvals", {"approved_by": [approval | time]})
            assert find_problem(team, git, base) == expected
        git.respond("/merge_requests/1/notes?per_page=100&page=1", [])


def test_rebase_merge_may_drop_an_empty_commit(team, git):
    base, _ = git.head, git.merge("rebase")
    originals = list(git.commits)[:2]
    git.pull["head"]["sha"] = empty = git.commit(parents=originals[1:])
    git.respond("/pulls/1/commits", [git.commits[sha] for sha in (*originals, empty)])
    assert find_problem(team, git, base) == ""


def test_file_may_be_deleted_on_both_sides(team, git):
    base, head = git.head, git.merge()
    files = build_repository_client(team.repository).get("/pulls/1/files")
    git.respond("/pulls/1/files", [*files, {"filename": "old", "status": "removed"}])
    assert find_problem(team, git, base) == ""
    for size in (1, 2**24):
        git.respond(f"/contents/old?ref={head}", {"sha": "1" * 40, "content": "x" * size})
        assert find_problem(team, git, base) == "content_differs"


@both
def test_origin_comes_from_pushes_and_not_from_addresses(team, git):
    for pusher in (RENOVATE, "ann"):
        first = git.commit(f"a-{pusher}", email=BOT)
        second = git.commit(f"b-{pusher}", parents=[first], email=BOT)
        merged = git.squash((RENOVATE, first), (pusher, second), opener=RENOVATE)
        assert (
            fetch_origin(team, merged) == fetch_origin(team, first) == ({RENOVATE, pusher}, "ben")
        )
    del git.log[0]
    assert fetch_origin(team, merged) is None
    assert fetch_origin(team, git.push("c", email=BOT)) is None
    assert fetch_origin(team, git.push_as("ann", "d", email=BOT)) == ({"ann"}, "")
    git.log_push(RENOVATE, git.head, git.push_as("ann", "e", email=BOT, branch="automerge"))
    assert fetch_origin(team, git.head) == ({"ann", RENOVATE}, "")


def test_github_activity_follows_the_cursor(team, git):
    head = git.push_as("ann", "a")
    git.respond("/activity?per_page=100&after=Y3%3D", git.log)
    git.respond(
        "/activity", [], Link=f'<{git.address}/activity?per_page=100&after=Y3%3D>; rel="next"'
    )
    assert fetch_origin(team, head) == ({"ann"}, "")


def test_connection_says_if_the_token_cannot_read_reviews(team, git, secrets):
    (secrets / "token").write_text("x" * 20)
    team.project.repositories.all().delete()
    team.connect(git.address, git.kind, secret="token")
    for status in (403, 200):
        git.respond("/collaborators/acme/permission", {"permission": "none"}, status)
        sync_repository(team.repository.pk)
        page = team.browser(team.ann).get("/projects/orders/repositories/").text
        assert ("Code reviews cannot be read. Use the GitHub App" in page) == (status == 403)


def test_gitlab_under_a_path(team, fake_api):
    root = f"{fake_api.url}/gitlab"
    for wrong in (f"{fake_api.url}/git", f"{root}/acme", "http:"):
        with pytest.raises(InvalidInput):
            team.connect(f"{root}/acme/api", "gitlab", gitlab_url=wrong)
    team.connect(f"{root}/acme/api", "", gitlab_url=f"{root}/")
    assert get_api_url(team.repository) == f"{root}/api/v4/projects/acme%2Fapi"


def test_merge_committer_of_a_self_hosted_provider(settings):
    assert needs_account({"email": "noreply@ghe.example.com"})
    settings.MERGE_COMMITTERS = ["NoReply@ghe.example.com"]
    assert not needs_account({"email": "noreply@ghe.example.com"})
