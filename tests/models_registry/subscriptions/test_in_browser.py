"""A sweep's pages in Chromium."""

import pytest

from tests.models_registry.subscriptions.scenario import COLUMNS
from tests.portal.admin_pages.test_browser import signed_in as signed_in
from tests.support.browser import axe_violations

pytestmark = [pytest.mark.browser, pytest.mark.slow, pytest.mark.django_db(transaction=True)]


def test_pages_of_a_sweep_fit_a_phone(team, signed_in, live_server):
    for accuracy in (0.7, 0.91, None, 0.88):
        team.train(accuracy, ("march", "33333333"))
    wider = team.train(0.95, columns=(*COLUMNS, "debt"))
    team.pause()
    request = f"/change-requests/{team.waiting.label}/"
    pages = {
        "rita": ["/", request, f"{request}?tab=changes"],
        "mei": ["/", f"/models/{team.model.pk}/", f"/model-versions/{wider.pk}/"],
    }
    for name, paths in pages.items():
        page = signed_in(name)
        page.set_viewport_size({"width": 390, "height": 800})
        for path in paths:
            page.goto(live_server.url + path)
            assert page.evaluate("document.documentElement.scrollWidth") <= 390, path
            assert not axe_violations(page), path
