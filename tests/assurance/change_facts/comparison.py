"""Compare what the pages read with a derivation that uses no stored row."""

from datetime import timedelta

from django.db import connection, transaction
from django.utils import timezone

from assurance.change_facts.models import ChangeFacts
from assurance.controls.checks import get_all_checks
from assurance.controls.evaluation import build_checks_sql, parse_check_rows, run_checks
from assurance.controls.scope import ControlScope
from assurance.derived_tables import CHANGE_FACTS
from assurance.dora_metrics.calculation import compute_dora_report
from assurance.dora_metrics.outcomes import list_outcomes
from assurance.dora_metrics.scope import ReportScope
from assurance.dora_metrics.waiting import compute_approval_waits
from catalog.derived.maintenance import refresh_derived_tables
from catalog.models import Project
from releases.models import RecordCorrection

CHECKS = [check for check in get_all_checks().values() if check.is_about_changes]


def store():
    refresh_derived_tables()
    CHANGE_FACTS.refresh(
        RecordCorrection.objects.values_list("record", flat=True)
    )  # they mark their change
    assert not CHANGE_FACTS.get_stale_keys()


def assert_controls_are_fresh(*, shown=1, **filters):
    scope = ControlScope(**{"projects": None, **filters})
    with connection.cursor() as cursor:
        cursor.execute(build_checks_sql(CHECKS), {**scope.parameters, "shown": shown})
        fresh = parse_check_rows(CHECKS, cursor.fetchall(), whole=True)
    assert run_checks(CHECKS, scope, whole=True, shown=shown) == fresh


def read_insights(now):
    projects = list(Project.objects.values_list("pk", flat=True))
    scope = ReportScope(projects, now - timedelta(days=40), now + timedelta(days=1))
    return compute_dora_report(scope), list_outcomes(scope), compute_approval_waits(scope)


def assert_insights_are_fresh():
    now = timezone.now()
    with transaction.atomic():
        ChangeFacts.objects.all().delete()
        fresh = read_insights(now)
        transaction.set_rollback(True)
    assert read_insights(now) == fresh
