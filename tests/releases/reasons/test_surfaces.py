"""The page, mail, the API and the CLI give the same explanation. The inbox names the same cause."""

import html
from datetime import timedelta

import pytest
from django.core import mail
from django.urls import reverse
from django.utils import timezone
from django.utils.html import strip_tags

from catalog.models import User
from integrations.cli.src.commands import format_check_reasons
from integrations.cli.src.verdicts import describe_decision, format_reasons
from releases.actions.approve import approve
from releases.actions.close_condition import close_condition
from releases.actions.lock_environment import lock_environment
from releases.actions.reject import reject
from releases.erasure import erase
from releases.models import ChangeRequest, Condition
from releases.reasons import Effect, Notice
from releases.reasons.stored import get_reasons
from releases.validation.conditions import NewCondition
from tests.integrations.notifications.helpers import queue_and_send
from tests.portal.pages.sample_project import FAILED
from tests.support.api_clients import create_api_client

pytestmark = pytest.mark.core


def read(team, user, url):
    return " ".join(html.unescape(strip_tags(team.browser(user).get(url).text)).split())


def read_inbox(team, user):
    return read(team, user, reverse("portal:inbox"))


def read_api(team, request):
    browser, url = team.browser(team.ann), f"/api/v1/change-requests/{request.number}/"
    verdict = browser.get(f"{url}verdict/").json()
    assert browser.get(url).json()["reasons"] == verdict["reason_details"]
    assert all(isinstance(text, str) for text in verdict["reasons"])
    return verdict


def read_surfaces(team, request, user):
    """Return the text of the page, the CLI and the mail."""
    queue_and_send()
    return [
        read(team, user, f"/change-requests/{request.label}/"),
        " ".join(format_reasons(read_api(team, request)["reason_details"])),
        " ".join(" ".join(message.body for message in mail.outbox).split()),
    ]


@pytest.mark.reasons("missing_approvals")
@pytest.mark.parametrize("authors", [("ann", "ben"), ("stranger@example.org",)])
def test_change_that_needs_two_people_says_so_from_the_start(team, authors):
    request = team.request(team.build(*authors))
    assert all("0 of 2" in text for text in read_surfaces(team, request, team.ben))
    assert "0 of 2" in read_inbox(team, team.ben)
    missing = read_api(team, request)["reason_details"][0]
    assert "author" in missing["message"].lower()
    assert missing["who"] == f"{team.ann.display_name} and {team.ben.display_name}"
    team.approve(request, team.ann)
    assert all("1 of 2" in text for text in read_surfaces(team, request, team.ben)[:2])
    assert "1 of 2" in read_inbox(team, team.ben)
    verdict = read_api(team, request)
    assert "1 of 2 approvals, 1 missing" in verdict["reasons"][0]
    assert verdict["reason_details"][0]["who"] == team.ben.display_name
    assert team.approve(request, team.ben) == "queued"


def test_change_with_one_author_needs_one_approval(team):
    request = team.request(team.build("ann"))
    assert all("0 of 1" in text for text in read_surfaces(team, request, team.ben))


@pytest.mark.reasons("locked")
def test_wait_names_who_can_end_it(team):
    lock_environment(team.production, reason="Moving {the} database", by=team.ann)
    request = team.request(team.build("ann"))
    team.approve(request, team.ben)
    expected = (
        "production is locked until it is unlocked: Moving {the} database. "
        "Next step for Ann or a user who can deploy: Unlock the environment."
    )
    for text in read_surfaces(team, request, team.ann)[:2]:
        assert expected in text
    assert "Unlock the environment." in read_inbox(team, team.ann)
    assert describe_decision(read_api(team, request)) == "approved, but cannot start yet"


@pytest.mark.reasons("too_few_approvers")
def test_blocker_with_several_hints_links_to_the_members(team):
    request = team.request(team.build("ann", by=team.ben), by=team.ann)
    [blocker] = get_reasons(request, Effect.BLOCK)
    assert "Or withdraw it" in blocker.next_step
    assert f'<a href="{blocker.url}">View members</a>' in team.read(request, team.ann)
    assert all(blocker.explanation in text for text in read_surfaces(team, request, team.ann)[:2])
    assert blocker.message in read_inbox(team, team.ann)


@pytest.mark.reasons("legacy_blocker", "legacy_wait", "legacy_notice")
def test_text_from_the_previous_version_overrides_stored_reasons(team):
    request = team.request(team.build("ann", report=FAILED))
    ChangeRequest.objects.filter(pk=request.pk).update(
        blocking_wording=4,
        blocking=["Old blocker."],
        held_by=["Old wait."],
        notices=["Old notice."],
    )
    page = team.read(request, team.ann)
    assert all(f"Old {kind}." in page for kind in ("blocker", "notice"))
    assert read_api(team, request)["reasons"] == ["Old blocker."]
    assert read_api(team, team.refresh(request))["reason_details"][0]["code"] == "gate_failed"


@pytest.mark.parametrize("wording", [4, 6])
def test_erasing_a_short_name_changes_only_that_users_reasons(team, wording):
    user = team.ben
    User.objects.filter(pk=user.pk).update(username="al", full_name="", first_name="", last_name="")
    user.refresh_from_db()
    version = team.build("ann", by=team.ann)
    first = team.request(version)
    reject(first.number, statement_digest=first.statement.digest, comment="My own words.", by=user)
    request = team.request(version)
    ChangeRequest.objects.filter(pk=request.pk).update(blocking_wording=wording)
    rejection, *others = request.risks
    assert rejection["message"].startswith("al rejected")
    assert any("manually" in risk["message"] for risk in others)
    erase(user)
    request.refresh_from_db()
    assert [risk["message"] for risk in request.risks[1:]] == [risk["message"] for risk in others]
    stored = str((request.risks, request.reasons))
    assert not any(text in stored for text in ("My own words", "al rejected", "'al'"))


@pytest.mark.reasons("gate_failed")
def test_failed_gate_has_the_same_next_step_everywhere(team):
    request = team.request(team.build("ann", report=FAILED))
    [blocker] = get_reasons(request, Effect.BLOCK)
    body = {"release": request.release_id, "environment": "production"}
    check = create_api_client(team.ann).post(
        "/api/v1/projects/orders/check/", body, content_type="application/json"
    )
    lines = " ".join(format_check_reasons(check.json()["reasons"]))
    assert blocker.instruction.startswith("Next step for the requester: Fix any failed test")
    assert all(
        blocker.instruction in text for text in (*read_surfaces(team, request, team.ann)[:2], lines)
    )
    assert blocker.help_path in lines and blocker.help_path in team.read(request, team.ann)


@pytest.mark.reasons("rejected")
def test_rejection_has_a_next_step_in_the_log_and_the_mail(team):
    request = team.request(team.build("ann"))
    reject(
        request.number, statement_digest=request.statement.digest, comment="Not now", by=team.ben
    )
    for text in read_surfaces(team, request, team.ann)[1:]:
        assert f"Not now. {Notice.REJECTED().instruction}" in text


def test_page_lets_a_cross_reviewer_close_a_condition(team):
    request = team.request(team.build("ann", "ben"))
    condition = NewCondition("Add a dashboard.", "ann", timezone.now().date() + timedelta(days=7))
    approve(
        request.number,
        statement_digest=request.statement.digest,
        conditions=[condition],
        by=team.ben,
    )
    page = team.browser(team.ben).get(f"/change-requests/{request.label}/")
    assert page.context["may_close_conditions"]
    assert close_condition(Condition.objects.get(), comment="Added.", by=team.ben).closed_at


def test_erasure_removes_reasons_that_the_previous_version_left_on_an_ended_request(team):
    request = team.request(team.build("ann"))
    stored = request.reasons
    assert team.ben.display_name in str(stored)
    ChangeRequest.objects.filter(pk=team.ship(request).pk).update(reasons=stored)
    erase(team.ben)
    request.refresh_from_db()
    assert (request.reasons, request.has_been_rolled_back) == ([], False)


def test_erasure_removes_the_name_of_a_locks_owner(team):
    lock_environment(team.production, reason="Moving the database", by=team.ann)
    request = team.request(team.build("cai"))
    team.approve(request, team.ben)
    assert "Ann" in str(team.refresh(request).reasons)
    erase(team.ann)
    request.refresh_from_db()
    assert "Ann" not in str(request.reasons)
