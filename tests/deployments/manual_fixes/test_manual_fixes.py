"""Recording and reviewing a fix on a target that Gatehouse does not watch."""

from datetime import timedelta

import pytest
from django.utils import timezone

from assurance.dora_metrics.outcomes import list_outcomes
from assurance.dora_metrics.scope import ReportScope
from assurance.point_in_time.state import get_point_in_time_state
from audit.models import Event
from catalog.access.audit_log_readers import AuditScope
from catalog.errors import InvalidInput
from deployments.actions.retire_artifact import retire_artifact
from deployments.actions.submit_manual_result import submit_manual_result
from deployments.findings.remediation import revert_drift
from deployments.live_state.rollback import roll_back
from deployments.manual_fixes.actions.record_manual_fix import record_manual_fix
from deployments.manual_fixes.erasure import erase
from deployments.manual_fixes.models import ManualFix
from releases.actions.withdraw import withdraw
from releases.history.rollback_links import get_rollback_url
from releases.models.environment_state import EnvironmentState, StateItem
from tests import factories
from tests.assurance.change_report.report import read_rows, run_check, summarize
from tests.deployments.scenario import run
from tests.integrations.notifications.helpers import queue_all, send_due
from tests.support.api_clients import create_api_client

PAGE = "/projects/payments/environments/staging/"
API = f"/api/v1{PAGE}"
REVIEW = {"outcome": "accepted", "notes": "Compared with the commit."}


def deploy(request):
    submit_manual_result(run(request).pk, result="succeeded", by=factories.person("priya"))
    return request


@pytest.fixture
def team(scenario):
    """Staging had 1.0 and runs 1.1. Tom is on call."""
    scenario.set_executor("manual")
    factories.member("tom", scenario.project, "on-call")
    for label in ("1.0", "1.1"):
        scenario.last = deploy(scenario.request(scenario.version(version=label)))
    return scenario


def record(team, **fields):
    fields = {"reason": "Checkout failed.", "version": "1.1-hotfix", **fields}
    return record_manual_fix(team.staging, **fields, by=team.tom)


def post(user, path="", **body):
    return create_api_client(user).post(f"{API}manual-fixes/{path}", body, format="json")


def list_running_fixes(team):
    fixes = create_api_client(team.tom).get(API).json()["manual_fixes"]
    return [fix["version"] for fix in fixes]


def list_fixes_at(team, at):
    return get_point_in_time_state(
        team.staging, at, AuditScope(is_global=True, projects=[])
    ).live.drift


def test_fix_is_shown_as_running_and_never_as_verified(team, client):
    client.force_login(team.tom)
    assert "Record a manual fix" in client.get(PAGE).text
    fields = {"artifact": "payments-api", "reason": "Checkout failed.", "version": "1.1-hotfix"}
    page = client.post(f"{PAGE}manual-fixes/new/", fields, follow=True).text

    assert "Needs review" in page and "Submit review" not in page
    assert "self-reported: payments-api 1.1-hotfix" in client.get(PAGE).text
    assert "1.1-hotfix (manual)" in client.get("/dashboard/").text
    environment = create_api_client(team.tom).get(API).json()
    assert (environment["runs"], environment["verification"][0]["status"]) == ([], "drifted")
    assert environment["should_run"][0]["version"] == "1.1"
    assert list_running_fixes(team) == ["1.1-hotfix"]


def test_reports_use_the_time_of_the_fix(team):
    before, fixed_at, after = (timezone.now() + timedelta(microseconds=n) for n in range(3))
    record(team, fixed_at=fixed_at, incident="INC-7")

    [row] = read_rows(since=before, until=after)
    assert (row.deployed_at, row.version, row.tickets) == (fixed_at, "1.1-hotfix", ["INC-7"])
    assert summarize(row) == ("not_checked", "no", ["outside_change"])
    assert "The review of the manual fix is not due yet." in row.notes
    assert [author.username for author in row.authors] == ["tom"]
    assert run_check("outside-changes", tier="staging").exceptions == 1
    assert list_fixes_at(team, after) and not list_fixes_at(team, before)
    scope = ReportScope([team.project.pk], before - timedelta(days=1), after, "staging")
    _, (bad, good) = list_outcomes(scope)
    assert (bad.outcome, good.outcome, good.restore_seconds) == ("emergency_fix", "succeeded", None)
    assert bad.restore_seconds == pytest.approx((fixed_at - bad.finished_at).total_seconds())


def test_another_person_reviews_the_fix_once(team, client):
    fix = record(team)
    path = f"{fix.pk}/review/"
    for user, is_listed in ((team.tom, False), (team.vera, False), (team.priya, True)):
        client.force_login(user)
        assert (fix.get_absolute_url() in client.get("/").text) == is_listed
    assert run_check("manual-fixes-reviewed").exceptions == 0
    ManualFix.objects.update(review_due_at=timezone.now())
    assert run_check("manual-fixes-reviewed").exceptions == 1
    assert "The review is overdue." in client.get("/").text
    assert "you recorded it" in post(team.tom, path, **REVIEW).json()["detail"]
    assert post(team.vera, path, **REVIEW).status_code == 403

    assert REVIEW["notes"] in client.post(fix.get_absolute_url(), REVIEW, follow=True).text

    assert post(team.sofia, path, **REVIEW).status_code == 409
    assert fix.get_absolute_url() not in client.get("/").text
    assert "after the deadline and accepted. (Priya" in read_rows()[-1].exceptions[1].message
    assert list_running_fixes(team) == ["1.1-hotfix"]
    erase(team.tom)
    erase(team.priya)
    remaining = str([read_rows()[-1], *Event.objects.values_list("facts")])
    assert "Checkout failed" not in remaining and REVIEW["notes"] not in remaining


def test_team_is_notified(team, mailoutbox):
    fix = record(team)
    queue_all()
    send_due()
    recipients = {mail.to[0] for mail in mailoutbox if fix.get_absolute_url() in mail.body}
    assert {team.priya.email, team.sofia.email} <= recipients
    assert recipients.isdisjoint([team.tom.email, team.vera.email])


def test_only_a_person_who_handles_incidents_records_a_fix(team):
    robot = factories.service_account(team.project, role="operator").user
    for user, status in ((team.sofia, 403), (robot, 403), (team.tom, 201), (team.tom, 201)):
        assert post(user, reason="Checkout failed.").status_code == status
    assert len(create_api_client(team.vera).get(f"{API}manual-fixes/").json()["results"]) == 1


def test_invalid_input_names_its_field(team):
    for field, value in [
        ("reason", " "),
        ("artifact", "other"),
        ("version", "Tom's build"),
        ("digest", "abc"),
        ("fixed_at", "2999-01-01T00:00:00Z"),
        ("fixed_at", "2001-01-01T00:00:00Z"),
    ]:
        assert field in post(team.tom, **{"reason": "Broken.", field: value}).json()["errors"]


def test_fix_changes_nothing_about_a_later_request(team):
    version = team.version(version="1.2")
    release = team.create_release(version)
    team.policy("after-staging", only=team.production, requires={"verified_in": ["staging"]})

    def evaluate():
        for environment in (team.staging, team.production):
            request = team.submit(release=release, environment=environment)
            people = set(request.contributors.values_list("person"))
            yield request.state, request.running, request.rules, request.blocking, people
            withdraw(request.number, by=team.priya)
        yield list(EnvironmentState.objects.values()), list(StateItem.objects.values())

    before = list(evaluate())
    record(team, version="1.2", digest=version.digest)

    assert list(evaluate()) == before and before[1][0] == "blocked"
    for target in ({"to": "1.2"}, {"to": release.version}, {"release": release}):
        with pytest.raises(InvalidInput):
            roll_back(team.staging, reason="Back.", **target, by=team.tom)


@pytest.mark.parametrize(
    ("way", "version", "exceptions"),
    [
        ("revert", "1.1", ["redeployment"]),
        ("named", "1.1", ["redeployment"]),
        ("rollback", "1.0", ["rollback"]),
        ("release", "1.2", []),
    ],
)
def test_next_deployment_replaces_the_fix(team, way, version, exceptions):
    fix, options = record(team), {"reason": "Clean up.", "by": team.tom}
    requests = {
        "revert": lambda: revert_drift(fix.finding, **options),
        "named": lambda: roll_back(team.staging, to=team.last.label, **options),
        "rollback": lambda: roll_back(team.staging, **options),
        "release": lambda: team.request(team.version(version="1.2")),
    }
    deploy(requests[way]())

    assert list_running_fixes(team) == []
    assert StateItem.objects.deployed().get().version.version == version
    assert [
        code for code in summarize(read_rows()[-1])[2] if code != "unknown_author"
    ] == exceptions


def test_fix_outlasts_another_artifacts_release_until_it_is_retired(team):
    record(team)
    deploy(team.request(team.version("payments-worker")))
    assert list_running_fixes(team) == ["1.1-hotfix"]
    assert "payments-api, payments-worker" in post(team.tom, reason="Broken.").json()["detail"]
    retire_artifact(team.staging, artifact="payments-api", reason="Gone.", by=team.oskar)
    assert list_running_fixes(team) == []


def test_fix_that_was_replaced_before_its_report_is_only_history(team):
    first = timezone.now()
    deploy(team.request())
    between, second = timezone.now(), timezone.now()
    record(team, version="third")
    record(team, version="first", fixed_at=first)
    record(team, version="second", fixed_at=second)
    assert list_running_fixes(team) == ["third"]
    assert [len(list_fixes_at(team, at)) for at in (first, between, second)] == [1, 0, 1]
    record(team, version="fourth")
    assert list_running_fixes(team) == ["fourth"]


def test_failed_rollback_does_not_offer_the_release_that_it_was_to_undo(team, client):
    rollback = roll_back(team.staging, reason="Errors.", by=team.tom)
    submit_manual_result(run(rollback).pk, result="failed", comment="Hook.", by=team.priya)
    client.force_login(team.tom)

    for url in (PAGE, "/projects/payments/"):
        page = client.get(url).text
        assert ("Unknown state" in page, "Redeploy " in page) == (True, False)
    assert f'href="{get_rollback_url(team.staging)}"' in page


def test_response_says_that_the_watched_cluster_showed_no_change(team):
    team.set_executor(
        "manual", cluster=team.cluster("https://cluster.example.com"), namespace="payments"
    )

    fix = post(team.tom, reason="Checkout failed.", version="9.9").json()

    assert "had not observed a change" in fix["resolution"]
