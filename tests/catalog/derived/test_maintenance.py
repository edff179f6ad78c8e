"""Derived tables fill in the background, can be rebuilt, and are compared with their sources."""

import io
from concurrent.futures import ThreadPoolExecutor

import pytest
from django.core.management import CommandError, call_command
from django.db import connection, transaction

from catalog.models import StaleMark
from catalog.tasks import compare_derived_tables, sweep_derived_tables
from deployments.inventory.scope import open_inventory
from deployments.inventory.table import INVENTORY
from deployments.models import EnvironmentSummary, InventoryEntry, RunningReport
from portal.system.groups.derived_tables import GROUP
from releases.models import IndexedReport, ReportFinding
from tests import factories
from tests.deployments.inventory.reports import LOG4SHELL, deploy, trivy
from tests.portal.pages.sample_project import World
from tests.portal.pages.test_dashboard import get_grid


def get_critical(world):
    return EnvironmentSummary.objects.get(environment=world.staging).critical


def get_status():
    return next(check.status for check in GROUP.check() if check.name == INVENTORY.title)


def in_another_connection(function):
    def run():
        try:
            return function()
        finally:
            connection.close()

    with ThreadPoolExecutor(1) as pool:
        return pool.submit(run).result()


@pytest.mark.core
@pytest.mark.parametrize("fill", [sweep_derived_tables, lambda: get_grid(factories.admin())])
def test_missing_rows_are_filled_after_an_upgrade(cached_world, fill):
    deploy(cached_world, trivy(LOG4SHELL))
    StaleMark.objects.all().delete()

    fill()
    assert get_critical(cached_world) == [LOG4SHELL]
    assert INVENTORY.get_stale_keys() == set()


def test_nightly_comparison_reports_and_corrects_a_wrong_row(cached_world, caplog):
    deploy(cached_world, trivy(LOG4SHELL))
    sweep_derived_tables()
    EnvironmentSummary.objects.update(critical=[], has_problem=False)

    compare_derived_tables()
    assert (get_status(), get_critical(cached_world)) == ("notice", [LOG4SHELL])
    assert "The table inventory differed for 1 keys" in caplog.text
    compare_derived_tables()
    assert get_status() == "good"


def test_command_rebuilds_or_compares(cached_world):
    deploy(cached_world, trivy(LOG4SHELL))
    output = io.StringIO()
    call_command("rebuild_derived_tables", stdout=output)
    call_command("rebuild_derived_tables", "--compare", stdout=output)
    assert f"{INVENTORY.title}: 0 differed." in output.getvalue()

    RunningReport.objects.all().delete()
    with pytest.raises(CommandError, match="now corrected"):
        call_command("rebuild_derived_tables", "--compare", stdout=output)
    InventoryEntry.objects.all().delete()
    call_command("rebuild_derived_tables", stdout=output)
    assert RunningReport.objects.get().entry == InventoryEntry.objects.get()


@pytest.mark.django_db(transaction=True)
def test_concurrent_refresh_loses_no_change_and_splits_no_search():
    world = World.make()
    deploy(world, trivy(LOG4SHELL, severity="LOW"))
    keys = [world.project.pk]

    with transaction.atomic():
        ReportFinding.objects.update(severity="critical")
        IndexedReport.objects.update(is_complete=False)
        in_another_connection(lambda: INVENTORY.refresh(keys))
        assert get_critical(world) == []
    assert INVENTORY.get_stale_keys() == set(keys)

    with open_inventory(factories.admin()) as scope:
        assert get_critical(world) == [LOG4SHELL]
        in_another_connection(lambda: (deploy(world, artifact="worker"), INVENTORY.refresh(keys)))
        assert scope.entries.count() == 1
    assert InventoryEntry.objects.count() == 2
