"""Controls and Insights read stored rows, but only those that are current."""

from datetime import timedelta

import pytest
from django.db import connection
from django.db.models import F
from django.test.utils import CaptureQueriesContext
from django.utils import timezone

from assurance.change_facts.models import ApprovalFacts, ChangeFacts, DeploymentFacts
from assurance.change_facts.staleness import find_stale_changes
from assurance.controls.evaluation import run_checks
from assurance.controls.scope import ControlScope
from assurance.controls.stored_outcomes import count_stored_outcomes
from assurance.derived_tables import CHANGE_FACTS
from catalog.actions.add_identity import add_identity
from catalog.actions.confirm_erasure import confirm_erasure
from catalog.actions.erase_user import erase_user
from catalog.actions.request_erasure import request_erasure
from catalog.actions.set_global_permissions import set_global_permissions
from catalog.derived.maintenance import compare_table
from catalog.models.derived import StaleMark
from common.db.raw_sql import fetch_with_custom_plan
from releases.actions.review_emergency import review_emergency
from releases.models import Approval, Review
from tests import factories
from tests.assurance.change_facts.comparison import (
    CHECKS,
    assert_controls_are_fresh,
    assert_insights_are_fresh,
    read_insights,
    store,
)
from tests.assurance.change_report.report import (
    api_client,
    read_rows,
    run_check,
    store_as_version_0_5,
)
from tests.releases.team import Team
from tests.support.cached_fixtures import cached_fixture

pytestmark = pytest.mark.django_db


@cached_fixture
def team():
    return Team()


def ship(team, author="ben", **fields):
    return team.ship(team.request(team.build(author), **fields))


def count(name):
    result = run_check(name)
    return result.cases, result.exceptions, result.not_shown_count


def test_only_the_changes_with_the_latest_records_are_evaluated(team):
    *_, latest = (ship(team) for _ in range(3))
    store()
    stored = count_stored_outcomes(CHECKS, ControlScope(projects=None).parameters, shown=1)
    assert stored.to_evaluate == [latest.number]
    assert stored.counts["requester-did-not-sign", True] == 2


def test_every_scope_matches_a_fresh_evaluation(cached_world):
    world = cached_world
    slow = world.request(environment=world.production)
    first = world.deployed(world.request())
    world.deployed(world.request(first.release, world.production), result="failed")
    world.deployed(slow)
    world.reject(world.request())
    store_as_version_0_5(tests="failed", reason="")
    Approval.objects.update(person_name="")
    store()
    for shown in (0, 1, 2):
        assert_controls_are_fresh(shown=shown)
    assert_controls_are_fresh(tier="staging")
    assert_controls_are_fresh(projects=("payments",), environment="production")
    assert_controls_are_fresh(projects=("other",))
    assert_controls_are_fresh(projects=())
    assert_controls_are_fresh(since=first.deployed_at)
    assert_controls_are_fresh(until=first.deployed_at)


def test_stored_rows_of_other_projects_are_not_counted(team):
    ship(team)
    store()
    client = api_client(factories.member("lena", factories.project("lending"), "auditor"))
    insights = client.get("/api/v1/delivery/").json()
    assert (insights["all"]["attempts"], insights["approval_waits"]) == (0, [])
    checks = client.get("/api/v1/audit/controls/soc2/CC8.1/").json()["checks"]
    assert {row["name"]: row["cases"] for row in checks}["approved-before-deployment"] == 0


def test_linked_address_is_an_exception_before_and_after_the_sweep(team):
    change = ship(team, "home@example.org")
    Approval.objects.filter(pk=change.approvals.latest("pk").pk).update(voided_at=timezone.now())
    store_as_version_0_5()
    store()
    assert count("makers-did-not-sign") == (1, 0, 1)
    approver = change.approvals.get(voided_at=None).person
    add_identity(approver, kind="email", value="home@example.org", by=team.admin)
    assert count("makers-did-not-sign") == (1, 1, 0)
    store()
    assert count("makers-did-not-sign") == (1, 1, 0)
    assert "self_approved" in [exception.code for exception in read_rows()[0].exceptions]


def test_concurrent_link_marks_a_change_that_it_could_not_see(transactional_db, team):
    other = connection.copy()
    with other.cursor() as cursor:
        cursor.execute("BEGIN")
        cursor.execute(
            "INSERT INTO catalog_identity (user_id, kind, value) VALUES (%s, 'email', 'home@example.org')",
            [team.ben.pk],
        )
        change = ship(team, "home@example.org")
        store()
        cursor.execute("COMMIT")
    other.close()
    assert CHANGE_FACTS.get_stale_keys() == {change.number}
    assert count("authors-known") == (1, 0, 0)


def test_open_review_is_not_stored_because_it_can_become_overdue(team):
    change = ship(team, kind="emergency", incident="INC-1", reason="Outage.")
    store()
    assert ChangeFacts.objects.get().outcomes is None
    review_emergency(
        change.number, outcome="accepted", notes="Fine.", by=Review.objects.get().owner
    )
    store()
    assert ChangeFacts.objects.get().outcomes is not None
    assert count("emergencies-reviewed") == (1, 0, 0)


def test_later_fix_and_rollback_change_the_outcome(team):
    def read_outcomes():
        _, (_, rows), _ = read_insights(timezone.now())
        return [row.outcome for row in reversed(rows)]

    ship(team)
    store()
    fix = ship(team, kind="emergency", incident="INC-1", reason="Outage.")
    ship(team)
    assert read_outcomes() == ["emergency_fix", "succeeded", "succeeded"]
    store()
    team.ship(team.roll_back(fix, by=team.ann))
    assert read_outcomes() == ["emergency_fix", "succeeded", "rolled_back"]
    store()
    assert read_outcomes() == ["emergency_fix", "succeeded", "rolled_back"]


def test_erasure_marks_the_changes_that_matched_the_address():
    team = Team(protected=False, roles=[("tom", "developer")])
    ship(team, "home@example.org")
    add_identity(team.tom, kind="email", value="home@example.org", by=team.admin)
    store()
    officer = set_global_permissions(team.cai, permissions=["manage_privacy"], by=team.admin)
    erasure = request_erasure(team.tom, basis="not_needed", by=officer)
    confirm_erasure(erasure.pk, by=team.admin)
    erase_user(erasure.pk)
    assert CHANGE_FACTS.get_stale_keys()
    assert_controls_are_fresh(shown=0)
    assert "example" not in str(CHANGE_FACTS.load(list(CHANGE_FACTS.get_keys())))


def test_rows_from_other_rules_are_not_read(team):
    ship(team)
    store()
    ChangeFacts.objects.update(outcomes=b"", controls_version=0, delivery_version=0)
    DeploymentFacts.objects.update(outcome="failed")
    assert_controls_are_fresh(shown=0)
    assert_insights_are_fresh()
    store()
    assert DeploymentFacts.objects.get().outcome == "succeeded"


def test_comparison_corrects_a_falsified_row(team):
    changes = [ship(team).number for _ in range(4)]
    store()
    ChangeFacts.objects.filter(number=changes[0]).update(last_at=F("last_at") + timedelta(1))
    DeploymentFacts.objects.filter(number=changes[1]).update(outcome="failed")
    ApprovalFacts.objects.filter(number=changes[2]).delete()
    assert read_insights(timezone.now())[0].by_kind["all"].failures == 1
    assert sorted(compare_table(CHANGE_FACTS)) == changes[:3]
    assert_insights_are_fresh()


def test_query_count_does_not_depend_on_the_changes(team):
    def count_queries():
        with CaptureQueriesContext(connection) as queries:
            run_checks(CHECKS, ControlScope(projects=None), whole=True)
            read_insights(timezone.now())
            CHANGE_FACTS.spread_marks()
            CHANGE_FACTS.refresh(CHANGE_FACTS.get_stale_keys())
        return len(queries)

    ship(team)
    first = count_queries()
    ship(team)
    ship(team)
    assert count_queries() == first


def iter_plan_nodes(node):
    yield node
    for child in node.get("Plans", ()):
        yield from iter_plan_nodes(child)


def test_marks_of_a_directory_sync_are_not_read_again_for_each_version(team):
    for _ in range(3):
        ship(team)
    store()
    StaleMark.objects.bulk_create(
        StaleMark(table_name=name, key=-key)
        for name in ("change_name", "change_user")
        for key in range(1, 1000)
    )
    with connection.cursor() as cursor:
        # PostgreSQL chooses nested loops while its statistics still say that there are few marks.
        cursor.execute("SET LOCAL enable_hashjoin = off; SET LOCAL enable_mergejoin = off")
        cursor.execute("SET LOCAL enable_hashagg = off; SET LOCAL enable_material = off")
    with CaptureQueriesContext(connection) as queries:
        assert find_stale_changes() == []

    [(plans,)] = fetch_with_custom_plan(f"EXPLAIN (ANALYZE, FORMAT JSON) {queries[0]['sql']}", None)
    nodes = iter_plan_nodes(plans[0]["Plan"])
    assert max(node["Actual Loops"] for node in nodes if node.get("CTE Name") == "marks") == 1
