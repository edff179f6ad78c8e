"""A control is met only on evidence, and a team that follows the presets has no exceptions."""

from datetime import timedelta

import pytest
from django.utils import timezone

from assurance.controls.catalog import find_control
from assurance.controls.checks import get_all_checks
from assurance.controls.evaluation import evaluate_controls, run_checks
from assurance.controls.scope import ControlScope
from catalog.actions.create_environment import create_environment
from catalog.actions.decide_config_change import approve_config_change
from catalog.actions.grant_membership import grant_membership
from catalog.actions.update_environment import update_environment
from catalog.models import ApiToken, Role
from catalog.protection.errors import ApprovalRequired
from releases.actions.activate_policy import activate_policy
from releases.actions.publish_policy import publish_policy
from releases.actions.review_emergency import review_emergency
from releases.actions.save_policy_version import save_policy_version
from releases.models import ChangeRequest, Review
from tests import factories
from tests.assurance.change_report.report import store_as_version_0_5
from tests.assurance.controls.test_checks import execute_sql
from tests.deployments.report_only.team import ReportOnlyTeam
from tests.releases.team import Team
from tests.support.api_clients import create_api_client

pytestmark = pytest.mark.django_db


def count(name, **filters):
    """Return the numbers of records, exceptions and records that are not shown."""
    scope = ControlScope(projects=None, **filters)
    result = run_checks([get_all_checks()[name]], scope, whole=True)[name]
    return result.cases, result.exceptions, result.not_shown_count


def evaluate(name, **filters):
    return evaluate_controls(
        [find_control(name)], ControlScope(projects=None, **filters), whole=True
    )[0]


def test_team_with_only_production_has_no_exceptions():
    team = Team(protected=False)
    team.project.environments.exclude(tier="production").update(retired_at=timezone.now())
    factories.member(team.admin.username, team.project, "developer")
    chart = team.build("ben", artifact="chart", kind="chart", report=None)
    first = team.request(team.build("ben"), chart)
    for name in ("soc2/CC8.1", "soc2/CC6.3", "pci-dss/6.5.1", "sox-itgc/CM-1"):
        result = evaluate(name)
        assert result.standing == "nothing"
        assert "No production changes in this period." in result.missing
    team.ship(first)
    team.ship(team.request(team.build("ben"), chart))
    rollback = team.ship(team.roll_back(first, by=team.ann))
    review_emergency(rollback.number, outcome="accepted", notes="Needed.", by=team.ben)

    results = run_checks(list(get_all_checks().values()), ControlScope(projects=None), whole=True)
    assert [name for name, result in results.items() if result.exceptions] == []
    assert {name for name, result in results.items() if result.not_shown} == {
        "access-reviewed",
        "digests-compared",
        "environments-watched",
        "production-apart",
    }
    assert {evaluate(f"sox-itgc/CM-{number}").standing for number in range(2, 5)} == {"met"}
    assert evaluate("sox-itgc/CM-1").standing == "nothing"  # production is not watched
    for name in ("sr-26-2/validation", "sr-26-2/testing", "eu-ai-act/Art.9", "pci-dss/10.3"):
        assert evaluate(name).standing == "nothing", name
    factories.member(team.admin.username, team.project, "operator")
    assert count("roles-given-by-others")[1] == 1


def test_page_and_api_list_a_change_whose_gates_checked_nothing():
    team = Team()
    change = team.ship(team.request(team.build("ben", kind="chart", report=None)))
    assert count("gates-let-through") == count("evidence-attached") == (1, 0, 1)
    page = team.browser(team.admin).get("/audit/compliance/pci-dss/6.5.1/?tier=production")
    assert "No gate checked anything" in page.text
    client, url = create_api_client(team.admin), "/api/v1/audit/controls/pci-dss/6.5.1/?tier="
    body = client.get(f"{url}production").json()
    [gates] = [row for row in body["checks"] if row["name"] == "gates-let-through"]
    assert (body["standing"], gates["not_shown"][0]["label"]) == ("nothing", change.label)
    assert client.get(f"{url}prod").status_code == 400

    team.project.environments.update(tier="staging")
    tiers = ("production", "staging", "testing")
    assert [count("outcomes-recorded", tier=tier)[0] for tier in tiers] == [1, 0, 0]


def test_approval_free_rollback_passes_only_for_approved_content():
    team = Team(rollback={"approvals": []})
    first, _ = (team.ship(team.request(team.build("ben"))) for _ in range(2))
    since = timezone.now()
    assert not team.ship(team.roll_back(first, by=team.ann)).approvals.exists()
    assert count("production-changes-approved", since=since) == (1, 0, 0)
    ChangeRequest.objects.filter(pk=first.pk).update(report_only=True)
    assert count("production-changes-approved", since=since) == (1, 1, 0)


def test_standard_changes_show_separation_of_duties_only_with_a_code_review():
    team = Team(standard={"max_artifacts": 1})
    team.ship(team.request(team.build("ben")))
    since = timezone.now()
    assert not team.ship(team.request(team.build("ben"))).approvals.exists()
    assert evaluate("sox-itgc/CM-3", since=since).standing == "nothing"
    store_as_version_0_5(code_review={"status": "passed"})
    assert evaluate("sox-itgc/CM-3", since=since).standing == "met"


def test_imported_content_needs_no_reports():
    team = Team(gates=[])
    cache = team.build("ben", artifact="cache", report=None)
    first = team.ship(team.request(cache))
    team.ship(team.request(cache, team.build("ben")))
    assert count("evidence-attached") == (2, 2, 0)
    ChangeRequest.objects.filter(pk=first.pk).update(imported={"exempt": [cache.digest]})
    store_as_version_0_5()
    assert count("evidence-attached") == (1, 0, 0)
    assert count("tried-before-production")[0] == count("gates-let-through")[0] == 1


def test_emergency_passes_only_with_a_timely_review():
    team = Team()
    team.ship(team.request(team.build("ben"), kind="emergency", incident="INC-1", reason="Outage."))
    assert count("emergencies-reviewed") == (1, 0, 1)
    Review.objects.update(reviewed_at=timezone.now(), reviewed_by=team.cai, outcome="accepted")
    assert count("emergencies-reviewed") == (1, 0, 0)
    Review.objects.update(due_at=timezone.now() - timedelta(hours=1))
    assert count("emergencies-reviewed") == (1, 1, 0)


def test_report_only_mode_shows_neither_reviews_nor_policies():
    team = ReportOnlyTeam()
    team.deploy(
        team.request(team.build("ben"), kind="emergency", incident="INC-1", reason="Outage.")
    )
    assert (
        count("emergencies-reviewed")
        == count("environments-governed", tier="production")
        == (1, 0, 1)
    )
    assert count("outcomes-recorded") == (1, 0, 0)


@pytest.mark.parametrize(
    ("stored", "passes"),
    [
        pytest.param({"summary": "Reworded"}, True, id="any summary"),
        pytest.param({"result_id": None}, True, id="applied by 0.5.0"),
        pytest.param({"result_id": 0}, False, id="another row"),
    ],
)
def test_own_role_and_policy_pass_if_a_second_person_approved(stored, passes):
    team = Team(roles=[("cai", "project-admin"), ("cai", "release-manager")])
    active, admin = team.request(team.build("ben")).policy_version, team.admin
    draft = save_policy_version(active.policy, document=active.document | {"gates": []}, by=admin)
    weaker, since = publish_policy(draft, by=admin), timezone.now()
    with pytest.raises(ApprovalRequired) as role:
        grant_membership(
            team.project, role=Role.objects.get(slug="developer"), user=admin, by=admin
        )
    with pytest.raises(ApprovalRequired) as policy:
        activate_policy(team.production, weaker, by=admin)
    for name, error in (("roles-given-by-others", role), ("policies-activated-by-others", policy)):
        approve_config_change(error.value.config_change, by=team.cai)
        assert count(name, since=since) == (1, 0, 0)
        team.project.config_changes.filter(pk=error.value.config_change.pk).update(**stored)
        assert (count(name, since=since) == (1, 0, 0)) == passes


def test_records_count_while_they_are_in_effect():
    before = timezone.now() - timedelta(days=1)
    factories.token(Team().ci)
    execute_sql(
        "INSERT INTO audit_alarm (kind, about, sentence, lifted_because) VALUES ('silence', '', 'Late.', '')"
    )
    after = timezone.now()
    assert count("tokens-run-out", since=after) == (1, 0, 0)
    ApiToken.objects.update(expires_at=after + timedelta(days=400))
    assert (
        count("tokens-run-out", since=after) == count("alarms-answered", since=after) == (1, 1, 0)
    )
    results = run_checks(
        list(get_all_checks().values()), ControlScope(projects=None, until=before), whole=True
    )
    assert [name for name, result in results.items() if result.cases] == []


def test_enforcing_the_policy_does_not_change_an_earlier_period():
    team, end = ReportOnlyTeam(), timezone.now()
    update_environment(team.production, report_only=False, by=team.admin)
    assert count("environments-governed", tier="production", until=end) == (1, 0, 1)
    assert count("environments-governed", tier="production") == (1, 0, 0)


def test_order_and_tiers_count_as_they_were_at_the_end_of_the_period():
    project, admin = factories.project("lending", environments=()), factories.admin()
    staging = create_environment(project, name="qa", tier="staging", by=admin)
    create_environment(project, name="live", tier="production", by=admin)
    ends = [timezone.now()]
    for change in ({"position": 2}, {"position": 1}, {"tier": "production"}, {"position": 2}):
        update_environment(staging, **change, by=admin)
        ends.append(timezone.now())
    check = get_all_checks()["production-apart"]
    scopes = [ControlScope(projects=("lending",), environment="live", until=end) for end in ends]
    results = [run_checks([check], scope, whole=True)[check.name] for scope in scopes]
    assert [(row.cases, row.not_shown_count) for row in results] == [
        (1, 0),
        (1, 1),
        (1, 0),
        (1, 1),
        (1, 1),
    ]
