"""Which pull requests count as reviewed at GitHub and GitLab."""

import pytest

from catalog.access.delegations import Delegations
from integrations.git_providers.registry import get_git_providers
from integrations.git_providers.reviews.github import GitHubReader
from integrations.git_providers.reviews.gitlab import GitLabReader
from integrations.git_providers.reviews.merges import MergeFinder
from integrations.git_providers.reviews.patches import DELETED, parse_git_diff
from integrations.git_providers.sync import build_repository_client
from releases.evaluation.code_reviewers import ReviewerMatcher
from tests.integrations.git_providers.reviews.fakes import MERGED_AT

both = pytest.mark.parametrize("git", ["github", "gitlab"], indirect=True)
AGENT, DEVIN = "noreply@anthropic.com", "devin-ai-integration[bot]"
CASES = [
    *(({"style": style}, "") for style in ("squash", "merge", "rebase", "fast-forward")),
    *(
        ({"style": style, "extra": ["x"]}, "content_differs")
        for style in ("squash", "merge", "rebase")
    ),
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
    merge = MergeFinder(reader, base, {row.id: row for row in commits}).find(git.head)
    result = ReviewerMatcher(team.production, [merge], [], Delegations()).find_reviewers(merge)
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
