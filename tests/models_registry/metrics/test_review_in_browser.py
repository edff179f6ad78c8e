"""A model's review pages in Chromium."""

import pytest

from tests.models_registry.metrics.scenario import HOLDOUT, ModelTeam, comparison_gate
from tests.portal.admin_pages.test_browser import signed_in as signed_in
from tests.support.browser import axe_violations
from tests.support.plots import store_plot

pytestmark = [pytest.mark.browser, pytest.mark.slow, pytest.mark.django_db(transaction=True)]


def train(team, score):
    version = team.train()
    metrics = [(name, score, 0) for name in ("accuracy", *(f"f1_{n}" for n in range(12)))]
    for dataset in (HOLDOUT, ("recent", "33333333")):
        team.writer.measure(version.run_id, version.mlflow_model_id, *metrics, dataset=dataset)
    for path in ("confusion_matrix.png", "roc_curve_plot.png"):
        store_plot(version, path)
    return version


def test_pages_stay_short_with_two_datasets(anna, signed_in, live_server):
    team = ModelTeam(anna, comparison_gate(min_absolute_change="-0.01"))
    team.ship(team.submit(train(team, 0.9)))
    page = signed_in("ben")
    page.set_viewport_size({"width": 1440, "height": 900})
    for score in (0.6, 0.895):
        version = train(team, score)
        overview = f"/change-requests/{team.submit(version).label}/"
        for path, height in ((overview, 1500), (f"/model-versions/{version.pk}/", 1800)):
            page.goto(live_server.url + path)
            assert page.evaluate("document.documentElement.scrollHeight") <= height
            page.locator(".gh-plots summary").click()
            page.get_by_alt_text(f"ROC curve of {version}").scroll_into_view_if_needed()
            page.get_by_alt_text(f"ROC curve of {version}").evaluate("image => image.decode()")
            assert not axe_violations(page)
