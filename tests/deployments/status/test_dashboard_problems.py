"""Unapplied items and overdue sources count as problems until the team resolves them."""

import pytest

from deployments.models import EnvironmentSummary, SnapshotSource
from deployments.tasks import sweep
from releases.models.inventory import INDEX_FORMAT
from tests import factories
from tests.deployments.sources.conftest import team, wait
from tests.deployments.status.test_reported_status import deploy
from tests.support.api_clients import create_api_client

__all__ = ["team", "wait"]


def list_problems():
    page = create_api_client(factories.admin()).get("/api/v1/dashboard/?problems=true").json()
    cells = [cell for row in page["results"] for cell in row["environments"]]
    kinds = [cell["conditions"][0]["kind"] for cell in cells if cell["health"] == "problem"]
    assert page["totals"]["projects_with_problems"] == len(page["results"]) == len(kinds)
    return kinds


def test_unapplied_item_is_a_problem_until_a_release_leaves_it_out(payments):
    image = payments.version()
    deploy(payments, image, payments.version("chart", kind="chart"))
    assert list_problems() == ["not_applied"]
    EnvironmentSummary.objects.update(has_problem=False, index_format=INDEX_FORMAT)  # as in 0.6.0
    assert list_problems() == ["not_applied"]
    deploy(payments, image)
    assert list_problems() == []


@pytest.mark.parametrize("has_workers", [True, False])
@pytest.mark.parametrize("is_retired", [True, False])
def test_overdue_source_is_a_problem(team, wait, has_workers, is_retired):
    [api] = team.deploy("api")
    team.report(api)
    assert list_problems() == []
    wait(hours=2)
    if has_workers:
        sweep()
    assert list_problems() == ["snapshot_overdue"]
    assert 'href=""' not in team.get_page() + team.get_page("/dashboard/")
    if is_retired:
        team.review(team.propose(f"snapshot-sources/{SnapshotSource.objects.get().pk}/retire/"))
    else:
        team.report(api)
    assert list_problems() == []
