"""Lineage pages: content, access control, query counts and accessibility."""

import io
from itertools import product

import pytest
from django.urls import reverse
from playwright.sync_api import expect

from releases.actions.add_evidence import add_evidence
from tests import factories
from tests.portal.pages.test_approval_in_browser import DESKTOP, PHONE, sign_in
from tests.portal.pages.test_query_counts import count_page_queries
from tests.releases.model_review.test_comparison import add_registry_record
from tests.releases.model_review.test_data_changes import ONE, lock
from tests.support.browser import axe_violations
from tests.support.suites import IS_DRILL, cover

pytestmark = pytest.mark.core

__all__ = ["sign_in"]

PIPELINE = lock(ONE) + (
    b"    outs:\n    - path: data/features\n      hash: md5\n      md5: " + b"3" * 32 + b".dir\n"
    b"  fit:\n    cmd: y\n    deps:\n    - path: data/features\n      hash: md5\n      md5: "
    + b"3" * 32
    + b".dir\n    - path: data/unnamed.csv\n    outs:\n    - path: model\n"
)


class ScenarioAdapter:
    """The scenario attributes that ``recorded`` requires."""

    def __init__(self, world):
        self.project, self.admin, self.count = world.project, factories.admin(), world.count


def create_trained_model(world, **record):
    version = world.version("credit", kind="model")
    model_version = add_registry_record(
        ScenarioAdapter(world), version, run_id=f"{version.pk:032}", run_name="night run", **record
    )
    add_evidence(version, kind="dvc", stream=io.BytesIO(PIPELINE), by=world.priya)
    return version, model_version


def lineage_urls(version, record):
    return [
        f"/artifact-versions/{version.pk}/lineage/",
        f"/model-versions/{record.pk}/lineage/",
        "/projects/payments/environments/staging/lineage/",
    ]


def test_graph_orders_nodes_from_datasets_to_deployments(world, as_):
    version, record = create_trained_model(world)
    done = world.deployed(world.request(world.release(version, world.version())))
    page = as_("vera").get(lineage_urls(version, record)[1]).content.decode()
    order = ["data/loans.parquet", "data/features", "night run", done.release.version]
    positions = [page.index(f">{name}<") for name in order]
    assert positions == sorted(positions)
    assert done.label in page[positions[-1] :]
    assert "from data/features, data/unnamed.csv" in page
    assert "no digest" in page
    assert "Serving" in page
    assert reverse("releases:release", args=["payments", done.release.version]) in page


def test_model_version_page_links_to_its_lineage(world, as_):
    version, record = create_trained_model(world)
    page = as_("vera").get(f"/model-versions/{record.pk}/").content.decode()
    assert f'href="{lineage_urls(version, record)[1]}"' in page
    assert '<dt>Deployed to</dt> <dd> <span class="gh-quiet">not deployed' in " ".join(page.split())


def test_non_member_gets_404(world, as_):
    for url in lineage_urls(*create_trained_model(world)):
        assert as_("olga").get(url).status_code == 404, url


@pytest.mark.slow
def test_lineage_query_count_is_constant(world, as_):
    version, record = create_trained_model(world)
    client = as_("vera")
    world.deployed(world.request(world.release(version, world.version())))
    few = [count_page_queries(client, url) for url in lineage_urls(version, record)]
    for number in range(3):
        world.deployed(world.request(world.release(version, world.version(f"part-{number}"))))
    assert [count_page_queries(client, url) for url in lineage_urls(version, record)] == few
    assert max(few) <= 16


@pytest.mark.browser
@pytest.mark.drill
def test_lineage_pages_are_accessible(shared_world, sign_in):
    """Check both sizes and themes in one test, because the setup is slower than the checks."""
    version, record = create_trained_model(shared_world)
    release = shared_world.release(version, shared_world.version())
    shared_world.deployed(shared_world.request(release))
    _, graph, environment = lineage_urls(version, record)
    for size, theme in (product if IS_DRILL else cover)((DESKTOP, PHONE), ("light", "dark")):
        page = sign_in("vera", size)
        page.emulate_media(color_scheme=theme)
        for url in (graph, environment):
            page.goto(url)
            assert axe_violations(page) == [], url
            width = page.evaluate("document.documentElement.scrollWidth")
            assert width <= size["width"], f"{url} is wider than the screen"
        page.goto(graph)
        link = page.locator(".gh-node a").first
        link.focus()
        expect(link).to_be_focused()
        assert page.locator(".gh-lineage-curves").is_visible() is (size == DESKTOP)
        assert page.locator(".gh-node").first.is_visible()
    page.goto(f"/model-versions/{record.pk}/")
    assert axe_violations(page) == []
