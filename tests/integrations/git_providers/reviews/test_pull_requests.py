"""Which pull requests count as reviewed at GitHub and GitLab."""

from base64 import b64encode

import pytest

from catalog.access.delegations import Delegations
from integrations.git_providers.providers.github import parse_commit
from integrations.git_providers.registry import get_git_providers
from integrations.git_providers.reviews.gitea import GiteaReader
from integrations.git_providers.reviews.github import GitHubReader, parse_merged_pull
from integrations.git_providers.reviews.gitlab import GitLabReader
from integrations.git_providers.reviews.merges import MergeFinder
from integrations.git_providers.reviews.patches import DELETED, parse_git_diff
from integrations.git_providers.sync import build_repository_client
from releases.context.loaders.code_reviewers import ReviewerMatcher
from releases.context.loaders.code_reviews import load_review_accounts
from tests.integrations.git_providers.reviews.fakes import MERGED_AT

both = pytest.mark.parametrize("git", ["github", "gitlab"], indirect=True)
AGENT, DEVIN = "noreply@anthropic.com", "devin-ai-integration[bot]"
CASES = [
    *(({"style": style}, "") for style in ("squash", "merge", "rebase", "fast-forward")),
    *(
        ({"style": style, "extra": ["x"]}, "content_differs")
        for style in ("squash", "merge", "rebase")
    ),
    ({"size": 40}, ""),
    ({"reviews": []}, "not_approved"),
    ({"reviews": ["ben LATE"]}, "not_approved"),
    ({"reviews": ["ben STALE"]}, "changed_after_approval"),
    ({"reviews": ["ben DISMISSED"]}, "dismissed"),
    ({"reviews": ["ben", *["ben COMMENTED"] * 100, "cai CHANGES_REQUESTED"]}, "changes_requested"),
    (
        {"reviews": ["ben CHANGES_REQUESTED", "ben", "ben COMMENTED", "reader CHANGES_REQUESTED"]},
        "",
    ),
    ({"reviews": ["reader"]}, "no_write_access"),
    ({"reviews": ["approve[bot]"]}, "bot_review"),
    ({"reviews": ["stranger"]}, "unknown_reviewer"),
    ({"reviews": ["ann2"]}, "self_review"),
    ({"committer": "ben@example.com"}, "self_review"),
    ({"message": "Fix\n\nCo-Authored-By: B <Ben@example.com>"}, "self_review"),
    ({"email": "stranger@example.com"}, "unknown_author"),
    ({"pull": {"opener": "stranger"}}, "unknown_author"),
    ({"email": "bot@renovateapp.com", "pull": {"opener": "renovate[bot]"}}, ""),
    ({"email": AGENT}, ""),
    ({"email": AGENT, "pull": {"opener": DEVIN}}, "unknown_director"),
    ({"email": AGENT, "pull": {"opener": DEVIN, "text": "Requested by: @ben"}}, "self_review"),
]


def find_problem(team, git, base):
    client = build_repository_client(team.repository)
    commits = get_git_providers()[git.kind].fetch_commit_range(client, base, git.head).commits
    reader = (GitLabReader if git.is_gitlab else GitHubReader)(client)
    merge = MergeFinder(reader, base, {row.id: row for row in commits}, ["main"]).find(git.head)
    accounts = load_review_accounts(team.production, [merge], [])
    result = ReviewerMatcher(accounts, [], Delegations()).find_reviewers(merge)
    return "" if (result, merge.previous) == ({team.ben.pk}, base) else result


@both
def test_merges_and_reviews(team, git):
    for options, expected in CASES:
        base = git.head
        git.merge(**options)
        assert find_problem(team, git, base) == expected, options


@both
def test_association_is_not_a_merge(team, git):
    base = git.merge()
    git.associate(git.push(*git.files[base]), git.pull)
    assert find_problem(team, git, base) == "direct_push"


def test_github_events_and_forks(team, git):
    base, head = git.head, git.merge()
    for event in ("head_ref_force_pushed", "base_ref_changed"):
        git.respond("/issues/1/events", [{"event": event, "created_at": MERGED_AT, "actor": None}])
        assert find_problem(team, git, base) == "changed_after_approval"
    git.associate(head, git.pull | {"base": {"repo": {"full_name": "other/api"}}})
    assert find_problem(team, git, base) == "direct_push"


@pytest.mark.parametrize("git", ["gitlab"], indirect=True)
def test_gitlab_approval_that_was_reset(team, git):
    base, _ = git.head, git.merge()
    git.respond("/merge_requests/1/approvals", {"approved_by": []})
    assert find_problem(team, git, base) == "dismissed"


@pytest.mark.parametrize("git", ["gitlab"], indirect=True)
def test_gitlab_diff_that_ends_without_notice(team, git):
    base, head = git.head, git.merge()
    for overflow, count in ((True, 2), (False, 3)):
        body = {"commits": [git.commits[head]], "compare_timeout": overflow, "diffs": [{}] * count}
        git.respond(f"/repository/compare?from={base}&to={head}", body)
        assert find_problem(team, git, base) == "truncated"


def test_github_files_are_compared_by_hash_and_position(team, git):
    base, head = git.head, git.merge()

    def set_file(commit, line, text, image="1"):
        hunk = f"@@ -{line},2 +{line},3 @@\n (\n+x\n )"
        files = [
            {"filename": "code", "status": "modified", "sha": commit, "patch": hunk},
            {"filename": "image", "status": "added", "sha": image * 40},
        ]
        git.respond(f"/contents/code?ref={commit}", {"sha": commit, "size": 2**21, "content": ""})
        git.respond(
            f"/git/blobs/{commit}", {"content": b64encode("\n".join(text).encode()).decode()}
        )
        return files

    git.respond("/pulls/1/files", set_file(git.pull["head"]["sha"], 2, "a(x)b()"))
    for merged, expected in [
        ((5, "c()a(x)b()"), ""),
        ((5, "c()a(x)b()", "2"), "content_differs"),
        ((2, "c(x)a()b()"), "content_differs"),
        ((5, "a()b(x)"), "content_differs"),
    ]:
        git.respond(f"/commits/{head}", {"files": set_file(head, *merged)})
        assert find_problem(team, git, base) == expected, merged


def test_gitea_timeline_dates_reviews_and_may_lack_the_last_push(team, git):
    git.merge()
    pull = parse_merged_pull(git.pull)
    review = {"id": 7, "user": {"login": "ben"}, "state": "APPROVED", "official": True}
    review |= {"commit_id": pull.head, "submitted_at": "2026-11-01T12:00:00Z"}
    events = [{"type": "review", "review_id": 7, "created_at": MERGED_AT}, {"type": "merge_pull"}]
    for path, page, items in (("/pulls/1/reviews", 1, [review]), ("/issues/1/timeline", 2, events)):
        git.respond(path, None)
        git.respond(f"{path}?limit=50&page={page}", items)
    reader = GiteaReader(build_repository_client(team.repository))
    activity = reader.fetch_activity(pull, [parse_commit(git.commits[pull.head])], ())
    assert [row.at for row in activity.reviews] == [pull.merged_at]
    assert [row.login for row in activity.pushes] == [""]


def test_patch_ignores_position_but_not_neighbors_or_indentation():
    def parse(hunk):
        return parse_git_diff(b"diff --git a/a b b/a b\n--- a/a b\n+++ b/a b\n@@ " + hunk)["a b"]

    patch = parse(b"-1,3 +1,4 @@\n far\n near\n+new\n next\n")
    assert patch == parse(b"-7,3 +7,4 @@\n other\n near\n+new\n next\n")
    assert patch != parse(b"-1,3 +1,4 @@\n far\n+new\n near\n next\n")
    assert patch != parse(b"-1,3 +1,4 @@\n far\n near\n+ new\n next\n")


def test_rename_changes_both_paths():
    patch = parse_git_diff(
        b'diff --git a/x "b/\\303\\251"\nrename from x\nrename to "\\303\\251"\n'
    )
    assert (set(patch), patch["x"]) == ({"x", "é"}, DELETED)
