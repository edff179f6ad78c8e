"""Reasons that the tests of their features do not reach."""

from datetime import timedelta

import pytest
from django.utils import timezone

from catalog.actions.end_membership import end_membership
from catalog.actions.issue_token import issue_token
from catalog.models import ConfigChange, Environment, TokenScope
from deployments.actions.submit_manual_result import submit_manual_result
from deployments.runner.deploy import run_deployment
from releases.actions.add_quarantine import add_quarantine
from releases.actions.lock_environment import lock_environment
from releases.actions.remove_quarantine import remove_quarantine
from releases.actions.unlock_environment import unlock_environment
from releases.clearance.check import check_clearance
from releases.context.change import ChangeContext
from releases.context.dry_run import DryRun
from releases.reasons import Effect
from releases.reasons.stored import get_reasons
from releases.rules.risks.target import find_in_diff
from tests.portal.pages.sample_project import FAILED
from tests.releases.reasons.test_surfaces import read_api

pytestmark = pytest.mark.core


def start(team):
    request = team.request(team.build("ann"))
    team.approve(request, team.ben)
    run_deployment(request.number, worker="one")
    request.refresh_from_db()
    return request


def get_ineligible(request):
    return {row.user_ids[0]: row.code for row in get_reasons(request, Effect.INELIGIBLE)}


@pytest.mark.reasons("approvals_lost")
def test_new_failure_ends_the_approvals_of_a_started_request(team):
    request = start(team)
    team.upload(request.release.artifact_versions.get(), FAILED)
    assert [row.code for row in check_clearance(request).causes] == [
        "gate_failed",
        "approvals_lost",
    ]


def test_lost_approvals_name_what_changed_after_the_start(team):
    request = start(team)
    end_membership(team.project.memberships.get(user=team.ben), by=team.admin)
    reason = check_clearance(request).causes[-1]
    assert "the approver's eligibility" in reason.message
    assert "changed after its deployment had started" in reason.message


def test_page_says_that_lost_approvals_are_listed_as_they_were(team):
    request = start(team)
    end_membership(team.project.memberships.get(user=team.ben), by=team.admin)
    assert "approvals below are shown as they were" in team.read(team.refresh(request), team.ann)


@pytest.mark.reasons("evaluating")
def test_unlocked_request_waits_for_its_evaluation(team):
    lock_environment(team.production, reason="Maintenance.", by=team.ann)
    request = team.request(team.build("ann"))
    assert team.approve(request, team.ben) == "scheduled"
    unlock_environment(team.production, by=team.ann)
    assert [row.code for row in check_clearance(request).causes] == ["evaluating"]


@pytest.mark.reasons("deployment_failed")
def test_failed_deployment(team):
    request = start(team)
    submit_manual_result(
        request.deployments.get().pk, result="failed", comment="Crashed.", by=team.ann
    )
    [reason] = read_api(team, request)["reason_details"]
    assert (reason["code"], reason["who"]) == ("deployment_failed", "the requester")


@pytest.mark.reasons("would_block")
def test_report_only_request_has_no_blocker(team):
    Environment.objects.filter(pk=team.production.pk).update(protected=False, report_only=True)
    reasons = read_api(team, team.request(team.build("ann", report=FAILED)))["reason_details"]
    assert [row["params"]["cause"] for row in reasons if row["code"] == "would_block"] == [
        "Gate: tests"
    ]
    assert {row["effect"] for row in reasons} <= {"notice", "risk"}


@pytest.mark.reasons("block_lifter")
def test_author_who_removed_a_quarantine_cannot_cross_review(team):
    version = team.build("ann")
    quarantine = add_quarantine(version, reason="Loses orders.", by=team.ann)
    remove_quarantine(quarantine, reason="It does not.", by=team.ann)
    assert get_ineligible(team.request(version)) == {team.ann.pk: "block_lifter"}


@pytest.mark.reasons("credential_issuer")
def test_issuer_of_an_unconfirmed_token_cannot_approve(team):
    tomorrow = timezone.now() + timedelta(days=1)
    issue_token(
        team.ci,
        name="ci",
        scopes=[scope for scope in TokenScope.values if scope != TokenScope.APPROVE],
        expires_at=tomorrow,
        by=team.admin,
    )
    ConfigChange.objects.pending().update(proposed_by=team.ben)
    team.ci.confirmation_ids = [ConfigChange.objects.pending().get().pk]
    assert get_ineligible(team.request(team.build("ann"))) == {team.ben.pk: "credential_issuer"}


@pytest.mark.reasons("manifests")
def test_hooks_and_permissions_in_a_diff_are_risks(team):
    context = ChangeContext(team.request(team.build("ann")))
    facts = {"removed": 0, "rbac_objects": 1, "hooks": ["migrate", "warm-up"]}
    context.target.dry_run = DryRun(target="", diff={"facts": facts, "warnings": []})
    assert [risk.message for risk in find_in_diff(context, ())] == [
        "This change affects roles, role bindings or service accounts.",
        "The manifests have 2 hooks. A rollback does not undo what hooks do.",
    ]
