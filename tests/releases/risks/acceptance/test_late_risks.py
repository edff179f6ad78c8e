"""A serious risk that no approval covers waits for one approver to accept it."""

from contextlib import suppress

import pytest
from django.core import mail
from django.urls import reverse

from catalog.actions.end_absence import end_absence
from catalog.errors import NotPermitted
from releases.actions.add_quarantine import add_quarantine
from releases.actions.comment import add_comment
from releases.clearance import check_clearance
from releases.errors import AlreadyDecided, NotAnApprover, SelfApproval
from tests import factories
from tests.deployments.inventory.reports import LOG4J, LOG4SHELL, sbom, trivy
from tests.integrations.notifications.helpers import queue_and_send
from tests.releases.approvals.duties.helpers import delegate
from tests.releases.risks.acceptance.team import CACHE, DATABASE, MALWARE, plan, read_hidden_fields
from tests.support.api_clients import create_api_client

ALARMS = [f"aws_cloudwatch_metric_alarm.a{number}" for number in range(100)]
TWO = [{"name": "engineering", "roles": ["developer"], "required": 2}]


def get_reviewers(team, request, code="adverse_fact"):
    return {row["username"]: row["coverage"] for row in team.get_risk(request, code)["reviewers"]}


@pytest.mark.core
@pytest.mark.reasons("unaccepted_risk")
@pytest.mark.parametrize("acceptor", ["ann", "dev"])
def test_late_plan_waits_for_one_approver_and_keeps_the_approvals(make_team, acceptor):
    team = make_team(4, approvals=TWO)
    request = team.submit()
    assert team.approve(request, team.ann, team.cai) == "queued"
    digest = request.statement.digest
    team.report(plan(DATABASE))
    assert not team.get(request, "verdict/")["may_deploy"]
    assert [row.code for row in check_clearance(request).causes] == ["unaccepted_risk"]
    assert not team.starts(request)
    assert (request.state, request.statement.digest) == ("awaiting_approval", digest)
    assert request.approvals.filter(voided_at=None).count() == 2
    assert DATABASE in team.get(request, "verdict/")["reasons"][0]
    user = getattr(team, acceptor)
    assert "Accept risks" in team.read(request, user)
    assert request.label in team.browser(user).get("/", follow=True).text

    assert team.review(request, user) == "queued"

    team.ship(request)
    assert get_reviewers(team, request) == {acceptor: "seen"}
    seen = f"Seen and accepted by {user.display_name}."
    assert seen in team.read(request, team.ben)
    rows = create_api_client(team.admin).get("/api/v1/audit/change-report/").json()["results"]
    [row] = (row for row in rows if row["change_request"] == request.number)
    assert DATABASE in row["notes"][0] and seen in row["notes"][0]
    assert (row["exceptions"], row["independent"]) == ([], "yes")


@pytest.mark.parametrize(
    ("first", "second", "is_new"),
    [
        (plan(DATABASE), plan(DATABASE), False),
        (plan(DATABASE, CACHE), plan(CACHE), False),
        (plan(CACHE), plan(DATABASE), True),
        (plan(*map(str, range(101))), plan(*map(str, range(102))), True),
        (plan(*ALARMS, "aws_s3_bucket.old"), plan(*ALARMS, "aws_s3_bucket.data"), True),
        (plan(*ALARMS, "aws_s3_bucket.old"), plan(*ALARMS, "aws_s3_bucket.old"), False),
        (plan(DATABASE, actions=["delete", "create"]), plan(DATABASE), True),
        (plan(DATABASE), plan(DATABASE, actions=["delete", "create"]), False),
        (trivy("CVE-2026-1", "CVE-2026-2"), trivy("CVE-2026-2", "CVE-2026-1"), False),
        (trivy("CVE-2026-1"), trivy("CVE-2026-1", severity="HIGH"), False),
        (trivy("CVE-2026-1", severity="HIGH"), trivy("CVE-2026-1"), True),
        (trivy("CVE-2026-1"), trivy("CVE-2026-1", purl=MALWARE), True),
        (trivy("CVE-2026-1"), trivy("CVE-2026-1", "CVE-2026-2"), True),
    ],
)
def test_rerun_asks_again_only_for_a_new_or_worse_finding(team, first, second, is_new):
    request = team.submit(first)
    assert team.review(request, team.ann) == "queued"
    team.report(second)
    assert team.starts(request) != is_new


def test_risk_that_ends_needs_no_acceptance(team):
    request = team.submit()
    team.approve(request, team.ann)
    add_comment(request.number, text="Wait.", kind="changes_asked", by=team.cai)
    assert team.get(request)["state"] == "awaiting_approval"
    assert ">Resolve<" not in team.read(request, team.ben)
    form = team.read(request, team.cai).partition(">Resolve<")[0].rpartition("<form")[2]
    team.browser(team.cai).post(
        reverse("portal:comment", args=[request.pk]), read_hidden_fields(form)
    )
    assert team.starts(request)


@pytest.mark.parametrize("query", ["", "?tab=changes"])
def test_approval_covers_only_what_its_page_showed(team, query):
    request = team.submit(plan(CACHE))
    assert CACHE in team.browser(team.ann).get(f"/change-requests/{request.label}/{query}").text
    submit = team.open_form(request, team.ann, query)
    team.report(plan(CACHE, DATABASE))
    assert submit() == submit() == "awaiting_approval"
    assert get_reviewers(team, request) == {"ann": "partly_seen"}
    assert team.review(request, team.ann) == "queued"


def test_client_that_names_no_risks_covers_the_known_ones_without_having_seen_them(team):
    request = team.submit(plan(CACHE))
    assert team.approve(request, team.ann) == "queued"
    team.report(plan(CACHE, DATABASE))
    assert team.approve(request, team.ann) == "queued"
    with pytest.raises(AlreadyDecided):
        team.approve(request, team.ann)
    team.ship(request)
    assert get_reviewers(team, request) == {"ann": "covered"}
    assert "Seen and accepted" not in team.read(request, team.ann)


def test_api_takes_the_findings_but_none_in_advance(team):
    findings = team.get_risk(team.submit(plan(DATABASE)), "adverse_fact")["findings"]
    request, api = team.submit(plan()), create_api_client(team.ann)
    url = f"/api/v1/change-requests/{request.number}/approve/"
    body = {"statement_digest": request.statement.digest, "risks": findings}
    assert api.post(url, body | {"risks": ["adverse_fact"]}).status_code in {400, 422}
    assert api.post(url, body).json()["state"] == "queued"
    team.report(plan(DATABASE))
    assert not team.starts(request)
    assert api.post(url, body).json()["state"] == "queued"
    assert get_reviewers(team, request) == {"ann": "seen"}


@pytest.mark.parametrize("is_late", [False, True])
def test_approval_of_an_earlier_version_covers_what_was_known_then(team, is_late):
    request = team.submit(plan(CACHE))
    team.approve(request, team.ann)
    request.approvals.update(accepted_risks=None)
    if is_late:
        team.report(trivy(LOG4SHELL))
    team.refresh(request)
    team.report(plan(CACHE))
    assert team.starts(request) != is_late
    assert get_reviewers(team, request) == {"ann": "covered"}


def test_only_an_eligible_approver_accepts(team):
    request = team.submit(by=team.cai)
    team.approve(request, team.ann)
    team.report(plan(DATABASE))
    team.refresh(request)
    for user in (team.cai, team.ci, team.admin, factories.member("vic", team.project, "viewer")):
        with pytest.raises((NotPermitted, NotAnApprover, SelfApproval)):
            team.approve(request, user)
    assert team.approve(request, team.ben) == "awaiting_approval"
    assert team.review(request, team.ann) == "queued"


@pytest.mark.parametrize("authors", [("ann", "ben"), ("stranger@example.org",)])
def test_possible_author_does_not_accept_alone(make_team, authors):
    team = make_team(2)
    request = team.submit(authors=authors)
    assert team.approve(request, team.ann, team.ben) == "queued"
    team.report(plan(DATABASE))
    assert "Someone else must also accept" in team.read(team.refresh(request), team.ann)
    assert team.review(request, team.ann) == "awaiting_approval"
    assert team.review(request, team.ben) == "queued"


def test_requester_endorses_the_risk_that_an_author_accepts(make_team):
    team = make_team(2)
    request = team.submit(by=team.ann)
    team.approve(request, team.ben)
    assert team.endorse(request, team.ann) == "queued"
    team.report(plan(DATABASE))
    assert team.review(team.refresh(request), team.ben) == "awaiting_approval"
    assert team.review(request, team.ann) == "queued"


def test_delegate_accepts_for_an_approver_who_has_left(make_team):
    team = make_team(protected=False)
    request = team.submit()
    team.approve(request, team.ann)
    delegate(team, team.ann, "release-manager", team.cai)
    team.report(plan(DATABASE))
    assert "counted_once" not in str(team.refresh(request).reasons)
    assert team.review(request, team.cai) == "queued"


def test_former_delegate_does_not_accept(make_team):
    security = [{"name": "security", "roles": ["security"], "required": 1}]
    team = make_team(protected=False, roles=[("ann", "security")], approvals=security)
    absence = delegate(team, team.ann, "security", team.cai)
    request = team.submit()
    assert team.approve(request, team.cai) == "queued"
    end_absence(absence, by=team.ann)
    team.report(plan(DATABASE))
    assert team.refresh(request).waiting_for == [team.ann.pk]
    with pytest.raises(AlreadyDecided):
        team.approve(request, team.cai)


def test_approver_who_now_acts_for_the_author_does_not_accept(make_team):
    team = make_team(protected=False, roles=[("ben", "security")])
    request = team.submit()
    team.approve(request, team.ann)
    delegate(team, team.ben, "security", team.ann)
    team.report(plan(DATABASE))
    assert team.refresh(request).waiting_for == [team.cai.pk]
    with pytest.raises(AlreadyDecided):
        team.approve(request, team.ann)


def test_approvers_are_notified_again(team):
    request = team.submit()
    queue_and_send()
    team.approve(request, team.ann)
    team.report(plan(DATABASE))
    team.refresh(request)
    mail.outbox.clear()
    queue_and_send()
    [message] = (row for row in mail.outbox if team.ann.email in row.to[0])
    assert "new serious risk" in message.subject and DATABASE in message.body


def test_new_advisory_stops_an_approved_request(team, mirror):
    request = team.submit(sbom(LOG4J))
    team.approve(request, team.ann)
    team.publish_advisories(mirror)
    assert not team.get(request, "verdict/")["may_deploy"]
    assert team.review(team.refresh(request), team.ann) == "queued"
    team.report(trivy(LOG4SHELL))  # the same finding
    assert team.refresh(request).state == "queued"
    team.publish_advisories(mirror, LOG4SHELL)
    assert not team.starts(request)
    assert LOG4SHELL in team.get_risk(request, "known_exploited")["message"]


def test_page_names_every_resource_that_an_approval_accepts(team):
    request = team.submit(plan(*ALARMS[:9], "aws_s3_bucket.data"))
    assert "aws_s3_bucket.data" in team.read(request, team.ann)


def test_inherited_scan_and_its_rerun_are_one_risk(team):
    team.submit(trivy(LOG4SHELL))
    request = team.request(team.rebuild(team.version))
    assert LOG4SHELL in team.get_risk(request, "failed_report")["message"]
    team.review(request, team.ann)
    team.report(trivy(LOG4SHELL))
    assert team.starts(request)


@pytest.mark.parametrize("is_late", [False, True])
def test_author_does_not_accept_the_risk_of_a_rebuilt_running_commit_alone(make_team, is_late):
    team = make_team(2)
    request = team.request(team.rebuild(team.running))
    if is_late:
        team.approve(request, team.ben)
    add_quarantine(team.first.release, reason="A backdoor.", by=team.ann)
    with suppress(AlreadyDecided):
        team.approve(team.refresh(request), team.ben)
    assert not team.starts(request)
    assert team.review(request, team.ann) == "queued"
