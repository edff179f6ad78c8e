"""The exceptions that belong to no change request."""

import pytest

from deployments.actions.start_report_only import start_report_only
from releases.actions.create_period import create_calendar_period
from releases.actions.remove_period import remove_calendar_period
from releases.actions.update_period import update_calendar_period
from tests import factories
from tests.assurance.change_report.report import run_check
from tests.deployments.report_only.team import TOKEN, ReportOnlyTeam

pytestmark = pytest.mark.django_db


def list_exceptions():
    return {(row.label, row.why) for row in run_check("exceptions-used").listed}


def test_freeze_edit_is_listed_where_the_freeze_applied():
    payments, orders, _ = map(factories.project, ("payments", "orders", "search"))
    admin = factories.admin()
    freeze = create_calendar_period(
        "freeze", name="Sale", reason="Peak load.", projects=[payments, orders], by=admin
    )
    update_calendar_period(freeze, reason="Peak traffic.", by=admin)
    assert not list_exceptions()

    update_calendar_period(freeze, projects=[orders], by=admin)
    remove_calendar_period(freeze, reason="Over.", by=admin)

    assert list_exceptions() == {
        ("payments/production", "The freeze Sale was edited."),
        ("orders/production", "The freeze Sale was edited."),
        ("orders/production", "The freeze Sale was removed."),
    }


def test_deployment_without_a_release_is_listed():
    team = ReportOnlyTeam()
    start_report_only(team.production, release="9.9", token=TOKEN, by=team.ci)
    [(_, why)] = list_exceptions()
    assert why == "Version 9.9 was deployed in report-only mode, without a release."
