"""A request for a manual target starts at once, but a risk still stops it until someone deploys it."""

import pytest
from django.core import mail

from deployments.actions.submit_manual_result import submit_manual_result
from integrations.ci_gates.actions.check_gate import check_gate
from portal.inbox.explanation import select_warning
from portal.inbox.request_rows import load_requests
from releases.actions.comment import add_comment
from releases.clearance import check_clearance
from releases.errors import IllegalTransition
from tests.deployments.inventory.reports import LOG4SHELL, trivy
from tests.guarantees.rules.changes import build_junit
from tests.integrations.notifications.helpers import (
    advance_time,
    queue_all,
    queue_and_send,
    send_due,
)
from tests.releases.approvals.duties.helpers import delegate
from tests.releases.risks.acceptance.team import CACHE, DATABASE, PATCHES, plan
from tests.support.api_clients import create_api_client


def start(team, *reports, **fields):
    request = team.submit(*reports, **fields)
    if request.state == "awaiting_approval":
        team.review(request, team.ann)
    assert team.starts(request)
    return request


def call_gate(team, request):
    job = {"run": "1", "commit": team.version.commit, "change_request": request.label}
    return check_gate(team.production, **job, by=team.ci).decision


def finish(team, request, result="succeeded", exceptions=()):
    """Return the notes in the change report."""
    submit_manual_result(request.deployments.get().pk, result=result, comment="Done.", by=team.ann)
    rows = create_api_client(team.admin).get("/api/v1/audit/change-report/").json()["results"]
    [row] = (row for row in rows if row["change_request"] == request.number)
    assert [entry["code"] for entry in row["exceptions"]] == list(exceptions)
    return " ".join(note for note in row["notes"] if not note.startswith("Independence rests"))


def test_late_plan_waits_for_one_of_the_approvers(team):
    request = start(team)
    queue_and_send()
    mail.outbox.clear()

    team.report(plan(DATABASE))

    assert not team.get(request, "verdict/")["may_deploy"]
    assert call_gate(team, request) == "pending"
    page = team.read(team.refresh(team.refresh(request)), team.ann)
    assert team.get(request, "verdict/")["decision"] == "pending"
    assert "Do not deploy now" in page and DATABASE in page and "/reject/" not in page
    queue_and_send()
    [message] = (row for row in mail.outbox if team.ann.email in row.to[0])
    assert DATABASE in message.body
    with pytest.raises(IllegalTransition):
        team.approve(request, team.ben)

    team.review(request, team.ann)

    assert (request.waiting_for, team.get(request, "verdict/")["may_deploy"]) == ([], True)
    assert call_gate(team, request) == "approved"
    assert f"Seen and accepted by {team.ann.display_name}" in finish(team, request)


def test_request_returns_to_its_approvers_inbox(team):
    request = team.submit()
    team.approve(request, team.cai)
    assert team.starts(request)
    team.report(plan(DATABASE))
    team.refresh(request)
    inbox = team.browser(team.cai).get("/", follow=True).text
    assert "Needs your approval" in inbox and DATABASE in inbox


def test_inbox_names_the_risk_that_is_not_yet_accepted(team):
    request = start(team, plan(DATABASE))
    team.report(trivy(LOG4SHELL))
    team.refresh(request)
    [row] = load_requests([request.pk]).values()
    assert request.waiting_for and not select_warning(row).reviewers


@pytest.mark.parametrize("is_delegate", [False, True])
def test_another_approver_accepts(make_team, is_delegate):
    team = make_team(protected=False)
    request = start(team)
    with pytest.raises(IllegalTransition):
        team.approve(request, team.cai)
    if is_delegate:
        delegate(team, team.ann, "release-manager", team.cai)
    team.report(plan(DATABASE))
    team.review(team.refresh(request), team.cai)
    assert call_gate(team, request) == "approved"
    assert f"Seen and accepted by {team.cai.display_name}" in finish(team, request)


@pytest.mark.parametrize("options", [{}, {"standard": PATCHES}])
def test_deployment_despite_the_risk_is_an_exception(make_team, options):
    team = make_team(**options)
    request = start(team)
    team.report(plan(DATABASE))
    notes = finish(team, team.refresh(request), exceptions=["not_approved"])
    assert DATABASE in notes and "No approval covers it." in notes
    assert "had no clearance" in team.read(request, team.ben)


@pytest.mark.parametrize("options", [{}, {"standard": PATCHES}])
def test_corrected_plan_restores_the_clearance(make_team, options):
    team = make_team(**options)
    request = start(team)
    team.report(plan(DATABASE))
    assert team.refresh(request).held_by
    team.report(plan())
    assert call_gate(team, request) == "approved"
    assert finish(team, request) == ""


def test_standard_change_needs_a_new_request(exempt):
    request = start(exempt)
    exempt.report(plan(DATABASE))
    page = exempt.read(exempt.refresh(request), exempt.ann)
    assert exempt.get(request, "verdict/")["decision"] == "blocked"
    assert "now needs approval" in page and DATABASE in page
    assert "Deploy the release to this environment" not in page
    assert call_gate(exempt, request) == "rejected"
    finish(exempt, request, "failed")
    exempt.ship(exempt.request(exempt.version))


@pytest.mark.parametrize("is_corrected", [False, True])
def test_deployers_are_notified_when_a_standard_change_lost_its_clearance(exempt, is_corrected):
    request = start(exempt)
    queue_and_send()
    mail.outbox.clear()
    exempt.report(plan(DATABASE))
    exempt.refresh(exempt.refresh(request))
    queue_all()
    if is_corrected:
        exempt.report(plan())
        exempt.refresh(request)

    advance_time(minutes=2)
    send_due()

    messages = [row for row in mail.outbox if exempt.ann.email in row.to[0]]
    assert len(messages) == (0 if is_corrected else 1)
    assert all("Do not deploy it." in row.body and DATABASE in row.body for row in messages)


@pytest.mark.parametrize("options", [{}, {"standard": PATCHES, "protected": False}])
def test_known_findings_do_not_stop_it(make_team, options):
    team = make_team(deployed=[trivy(LOG4SHELL)], **options)
    request = start(team)
    team.report(trivy(LOG4SHELL))
    assert call_gate(team, team.refresh(request)) == "approved"


@pytest.mark.parametrize("options", [{}, {"emergency": {"approvals": []}}])
def test_emergency_change_is_not_stopped(make_team, options):
    team = make_team(**options)
    request = start(team, kind="emergency", incident="INC-1")
    team.report(plan(DATABASE))
    assert call_gate(team, team.refresh(request)) == "approved"


def test_request_for_changes_stops_it_until_it_is_resolved(team):
    request = start(team)
    comment = add_comment(request.number, text="Wait.", kind="changes_asked", by=team.cai)
    assert not team.get(request, "verdict/")["may_deploy"]
    add_comment(request.number, text="Resolved.", answers=comment.pk, by=team.cai)
    assert team.get(request, "verdict/")["may_deploy"]


@pytest.mark.parametrize("is_requester", [False, True])
def test_author_does_not_accept_alone(team, is_requester):
    request = team.submit(by=team.ann) if is_requester else team.submit(authors=("ann", "ben"))
    team.approve(request, team.ben)
    team.review(request, team.ann)
    assert team.starts(request)
    team.report(plan(DATABASE))

    team.review(team.refresh(request), team.ben)

    assert not check_clearance(request).granted
    team.review(request, team.ann)
    assert check_clearance(request).granted


def test_report_says_that_success_was_reported_despite_a_failed_gate(team):
    request = start(team)
    team.upload(team.version, build_junit(["refund"]))
    notes = finish(team, team.refresh(request), exceptions=["not_approved"])
    assert "had no clearance" in notes and "The approvals became invalid" in notes


def test_record_keeps_who_accepted_a_risk_after_the_approval_has_become_invalid(team):
    request = start(team, plan(CACHE))
    team.upload(team.version, name="integration")
    assert team.refresh(team.refresh(request)).held_by
    assert finish(team, request, "failed").count("Seen and accepted") == 1


@pytest.mark.parametrize("is_accepted", [False, True])
def test_finding_that_was_deployed_without_clearance_is_new_in_the_next_release(team, is_accepted):
    request = start(team)
    team.report(trivy(LOG4SHELL))
    team.refresh(request)
    if is_accepted:
        team.review(request, team.ann)
    finish(team, request, exceptions=[] if is_accepted else ["not_approved"])

    risks = team.get(team.submit(trivy(LOG4SHELL)))["risks"]

    [message] = (row["message"] for row in risks if row["message"].startswith("Critical"))
    assert ("already deployed" in message) == is_accepted


def test_rollback_of_a_deployment_without_clearance_brings_no_new_finding(make_team):
    team = make_team(deployed=[trivy(LOG4SHELL)])
    request = start(team, trivy(LOG4SHELL))
    team.report(plan(DATABASE), name="plan")
    finish(team, team.refresh(request), exceptions=["not_approved"])

    risks = team.get(team.roll_back(team.first, by=team.ben))["risks"]

    [message] = (row["message"] for row in risks if row["message"].startswith("Critical"))
    assert "already deployed" in message
