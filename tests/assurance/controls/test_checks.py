"""Control checks count the right records and detect changes made outside Gatehouse."""

from datetime import timedelta

import pytest
from django.db import connection, transaction
from django.utils import timezone

from assurance.controls.catalog import find_control
from assurance.controls.checks import build_check_rows_sql, get_all_checks
from assurance.controls.evaluation import ControlStatus, evaluate_controls, run_checks
from assurance.controls.scope import ControlScope
from audit.models import Event, Pending
from audit.recording.record import record
from catalog.actions.add_identity import add_identity
from catalog.actions.deactivate_user import deactivate_user
from catalog.models import get_system_user
from deployments.audit_events import DeploymentEvent
from releases.audit_events import ReleaseEvent
from releases.models import Approval, GateResult
from tests import factories
from tests.portal.pages.sample_project import POLICY

pytestmark = pytest.mark.django_db(transaction=True)


@pytest.fixture
def world(transactional_db, cached_world):
    return cached_world


def run_check(name, *, whole=True, **filters):
    scope = ControlScope(**{"projects": ("payments",), **filters})
    return run_checks([get_all_checks()[name]], scope, whole=whole)[name]


def execute_sql(sql, parameters=()):
    """Change rows directly in the database, bypassing Gatehouse's actions."""
    with connection.cursor() as cursor:
        cursor.execute(sql, parameters)


def test_every_check_count_matches_its_rows(world):
    world.deployed()
    scope = ControlScope(projects=None)
    results = run_checks(list(get_all_checks().values()), scope, whole=True)
    assert set(results) == set(get_all_checks())
    for name, check in get_all_checks().items():
        with connection.cursor() as cursor:
            cursor.execute(build_check_rows_sql(check), scope.parameters)
            columns = [column.name for column in cursor.description]
            rows = [dict(zip(columns, row, strict=True)) for row in cursor.fetchall()]
        assert sum(row["cases"] for row in rows) == results[name].cases, name
        assert sum(row["holds"] is None for row in rows) == results[name].not_shown_count, name
        assert all(bool(row["why"]) == (not row["holds"]) for row in rows), name


def test_compliant_change_has_no_exceptions(world):
    world.deployed()
    [evaluation] = evaluate_controls(
        [find_control("soc2/CC8.1")], ControlScope(projects=("payments",)), whole=True
    )
    failing = [result.check.name for result in evaluation.results if result.exceptions]
    assert failing == ["log-sealed"] or not failing
    for name in ("approved-before-deployment", "signed-before-deployment", "gates-let-through"):
        assert (run_check(name).cases, run_check(name).exceptions) == (1, 0)


def test_check_has_no_data_without_deployments(world):
    assert run_check("approved-before-deployment").standing == ControlStatus.NOTHING


def test_control_without_checks_is_not_covered(world):
    [evaluation] = evaluate_controls(
        [find_control("soc2/CC6.4")], ControlScope(projects=None), whole=True
    )
    assert (evaluation.standing, evaluation.cases) == (ControlStatus.NOT_COVERED, 0)


def test_approval_by_requester_is_an_exception(world):
    change = world.deployed()
    Approval.objects.filter(change_request=change, person=world.tom).update(person=world.priya)
    result = run_check("requester-did-not-sign")
    assert (result.cases, result.exceptions) == (1, 1)
    [exception] = result.shown
    assert (exception.about, exception.id, exception.label) == (
        "change-request",
        str(change.number),
        change.label,
    )


def test_approval_by_author_with_linked_identity_is_an_exception(world):
    world.deployed()
    assert run_check("makers-did-not-sign").exceptions == 0
    add_identity(world.tom, kind="email", value="Wanda@Example.com", by=factories.admin())
    assert run_check("makers-did-not-sign").exceptions == 1


def test_approval_by_trainer_with_mlflow_identity_is_an_exception(world):
    world.deployed()
    add_identity(world.sofia, kind="mlflow", value="Anna.K", by=factories.admin())
    assert run_check("makers-did-not-sign").exceptions == 0
    execute_sql(
        """UPDATE catalog_artifactversion SET authors = authors || '[{"mlflow": "anna.k"}]'"""
    )
    assert run_check("makers-did-not-sign").exceptions == 1


def test_deployment_after_invalidated_approvals_is_an_exception(world):
    change = world.deployed()
    with transaction.atomic():
        record(ReleaseEvent.CHECKING, subject=change, by=get_system_user(), why="a trial")
        duplicate = change.deployments.get()
        duplicate.pk, duplicate.started_at = None, timezone.now()
        duplicate.save(force_insert=True)
        record(
            DeploymentEvent.STARTED, subject=duplicate, by=get_system_user(), worker="celery@two"
        )
    result = run_check("approved-before-deployment")
    assert (result.cases, result.exceptions) == (2, 1)
    assert "before all approval rules" in result.shown[0].why


def test_gate_that_did_not_pass_is_an_exception(world):
    change = world.deployed()
    GateResult.objects.filter(change_request=change).update(outcome="inconclusive")
    result = run_check("gates-let-through")
    assert result.exceptions == 1
    assert "A gate did not pass" in result.shown[0].why


def test_gate_that_checked_nothing_is_listed_and_not_counted(world, client):
    world.policy("models", gates=[POLICY["gates"][0] | {"applies_to": {"kinds": ["model"]}}])
    world.deployed()
    assert run_check("gates-let-through").cases == 0
    assert [row.why for row in run_check("gates-not-applicable").listed] == [
        "Not applicable: tests."
    ]
    client.force_login(factories.admin())
    assert "Changes with a gate that checked nothing: 1" in client.get("/audit/compliance/").text


def test_production_deployment_without_earlier_environment_is_an_exception(world):
    release = world.release()
    world.deployed(world.request(release, world.production))
    assert run_check("tried-before-production").exceptions == 1
    assert run_check("tried-before-production", environment="staging").cases == 0


def test_production_deployment_after_staging_is_not_an_exception(world):
    release = world.release()
    world.deployed(world.request(release, world.staging))
    world.deployed(world.request(release, world.production))
    assert (
        run_check("tried-before-production").cases,
        run_check("tried-before-production").exceptions,
    ) == (
        1,
        0,
    )


def test_period_filters_by_deployment_time(world):
    world.deployed()
    tomorrow = timezone.now() + timedelta(days=1)
    assert run_check("approved-before-deployment", since=tomorrow).cases == 0
    assert run_check("approved-before-deployment", until=tomorrow).cases == 1


def test_other_projects_changes_are_not_counted(world):
    world.deployed()
    assert run_check("approved-before-deployment", projects=("lending",)).cases == 0
    assert run_check("approved-before-deployment", projects=()).cases == 0


def test_policy_activated_by_its_author_is_an_exception(world):
    result = run_check("policies-activated-by-others")
    assert (result.cases, result.exceptions) == (2, 2)
    assert run_check("policies-activated-by-event").exceptions == 0


def test_role_assignments_are_recorded_and_made_by_other_users(world):
    assert run_check("roles-recorded").cases > 0
    assert run_check("roles-recorded").exceptions == 0
    assert run_check("roles-given-by-others").exceptions == 0


def test_deactivated_user_has_no_permissions(world):
    deactivate_user(world.tom, by=factories.admin())
    result = run_check("leavers-hold-nothing")
    assert (result.cases, result.exceptions) == (1, 0)


def test_unreviewed_project_is_an_exception_only_when_overdue(world):
    assert run_check("access-reviewed").exceptions == 0
    world.project.__class__.objects.update(created_at=timezone.now() - timedelta(days=200))
    assert run_check("access-reviewed").exceptions == 1


def test_denied_approvals_are_recorded(world):
    with pytest.raises(Exception, match="requested this change"):
        world.approve(world.request(), "priya")
    assert run_check("refusals-recorded").cases == 1
    assert run_check("refusals-recorded").exceptions == 0


def test_recent_unsealed_events_are_not_an_exception(world):
    since = timezone.now()  # the cached fixture's events can be more than a minute old
    world.version()
    recent = Event.objects.filter(recorded_at__gte=since, project="payments")
    assert Pending.objects.filter(event_id__in=recent.values("pk")).exists()
    assert run_check("log-sealed", since=since).exceptions == 0


def test_global_exception_details_require_global_audit_permission(world):
    execute_sql(
        "INSERT INTO audit_alarm (kind, about, sentence, lifted_because)"
        " VALUES ('silence', '', 'Nothing was heard.', '')"
    )
    assert run_check("alarms-answered").shown[0].label == "Nothing was heard."
    limited = run_check("alarms-answered", whole=False)
    assert (limited.exceptions, limited.shown, limited.withheld) == (1, [], True)


def test_query_count_does_not_grow_with_changes(world, django_assert_num_queries):
    control = [find_control("soc2/CC8.1")]
    for _ in range(2):
        world.deployed()
        # BEGIN, the settings, older activations, stale changes, their records, outcomes, checks, COMMIT
        with django_assert_num_queries(8):
            evaluate_controls(control, ControlScope(projects=None), whole=True)
