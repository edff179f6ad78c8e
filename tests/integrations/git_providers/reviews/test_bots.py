"""Bots that push without a pull request, and their accounts."""

import json

import pytest

from catalog.actions.add_identity import add_identity
from catalog.actions.decide_config_change import approve_config_change
from catalog.models import ConfigChange, Identity, get_system_user
from integrations.git_providers.erasure import erase
from integrations.git_providers.models import MergeRecord
from releases.actions.save_policy_version import find_policy_errors
from releases.forms.policy_draft import set_bot_paths
from releases.policy_presets import get_policy_presets
from tests.assurance.change_report.report import read_rows
from tests.integrations.git_providers.reviews.fakes import FakeHistory
from tests.integrations.git_providers.reviews.scenario import DeliveryTeam, get_codes
from tests.integrations.git_providers.reviews.test_pull_requests import both

BOT = "bot@example.com"
PRESET = get_policy_presets()["continuous-delivery"]["document"]


@both
@pytest.mark.slow
def test_allowed_bot_applies_to_stored_pushes(team, git):
    pushed = git.push_as("Release-Bot", "CHANGELOG.md", "apps/api/VERSION", email=BOT)
    add_identity(team.ci, kind="email", value=BOT, by=get_system_user())
    commits = [
        {"id": commit, "title": "Change", "authors": [{"email": email}]}
        for commit, email in ((git.merge(), "ann@example.com"), (pushed, BOT))
    ]
    request = team.check(git.head, commits=commits)
    team.allow_bot("release-bot", "CHANGELOG.md")
    assert get_codes(team.refresh(request)) == ["direct_push"]
    team.allow_bot("release-bot", "CHANGELOG.md, apps/*/VERSION")
    assert (team.refresh(request).state, request.code_review["status"]) == ("queued", "passed")
    exempt = [{"commit": pushed, "bot": "Release-Bot"}]
    assert f"Exempt: <code>{pushed[:8]}" in team.read(team.ship(request), team.ann)
    body = team.browser(team.ann).get(f"/api/v1/change-requests/{request.pk}/").json()
    assert body["code_review"]["exempt_commits"] == exempt
    assert [row.exempt_commits for row in read_rows() if row.change_request == request.pk] == [
        exempt
    ]


@both
@pytest.mark.slow
def test_other_pushes_stay_unreviewed(team, git):
    for login in ("release-bot", "ann"):
        team.allow_bot(login, "*.md, docs/")
    rejected = {
        git.push("a.md", email=BOT),
        git.push_as("ben", "b.md", email=BOT),
        git.push_as("ann", "c.md"),
        git.push_as("release-bot", "src/d.md"),
        git.push_as("release-bot", "e.md", "docs.py"),
    }
    request = team.check(git.push_as("release-bot", "docs/f"))
    assert {row["commit"] for row in request.code_review["problems"]} == rejected
    assert team.ben.pk in request.code_review["authors"]


@pytest.mark.slow
def test_bot_counts_only_for_its_own_gate(db, fake_api):
    gates = [
        *set_bot_paths(PRESET, "bot", "a")[0]["gates"],
        {"name": "strict", "code_review": {}, "on_fail": "warn"},
    ]
    team, git = DeliveryTeam(gates=gates), FakeHistory("github", fake_api)
    team.ship(team.request(team.register(git.head)))
    team.connect(git.address, git.kind)
    request = team.check(git.push_as("bot", "a"))
    assert request.statement.document["standard"]["against"] == [
        "These gates did not pass cleanly: strict, known authors."
    ]


def test_erasure_covers_who_merged_and_pushed(team, git):
    git.push_as("ben", "a")
    team.check(git.merge())
    assert MergeRecord.objects.get(commit=git.head).merge.merged_by == "ben"
    erase(team.ben)
    assert "ben" not in str(list(MergeRecord.objects.values("data", "details")))


def test_editor_adds_and_removes_a_bot(team):
    fields = {"document": json.dumps(PRESET), "set_bot": "1", "bot_login": "release[bot]"}
    for paths in ("a, b", ""):
        response = team.browser(team.admin).post(
            "/policies/orders/edit/", fields | {"bot_paths": paths}
        )
        assert ("The bot release[bot] may push to a, b." in response.text) == bool(paths)
        fields["document"] = response.context["form"].initial["document"]
    for login, path in ((BOT, "a"), ("bot", "/"), ("bot", "./a"), ("bot", "a/../b")):
        assert find_policy_errors(set_bot_paths(PRESET, login, path)[0])


@pytest.mark.parametrize("is_new", [True, False])
def test_bot_is_linked_in_one_step(team, git, is_new):
    commit = git.commit("a", email=BOT)
    git.commits[commit]["author"] = {"login": "Deps_Bot"}
    request = team.check(git.squash(("Deps_Bot", commit), opener="Deps_Bot"))
    assert get_codes(request) == ["unknown_author"]
    url, name = "/projects/orders/unmatched-authors/link/", "" if is_new else team.ci.username
    fields = {"kind": "email", "value": BOT, "bot": "1", "username": name}
    assert team.browser(team.ben).post(url, fields).status_code == 403
    assert team.browser(team.admin).post(url, fields | {"username": "ann"}).status_code == 409
    assert team.browser(team.admin).post(url, fields).status_code == 302
    assert get_codes(team.refresh(request)) == ["unknown_author"]
    for change in ConfigChange.objects.pending().filter(action="add_identity"):
        approve_config_change(change, by=team.ann)
    assert Identity.objects.filter(user__username=name or "deps-bot").count() == 2
    assert team.refresh(request).state == "queued"


def test_report_says_that_an_allowed_push_had_no_reviewer(team, git):
    team.allow_bot("release-bot", "a")
    team.ship(team.check(git.push_as("release-bot", "a")))
    assert ["No code reviewer" in str(row.notes) for row in read_rows()] == [False, True]
