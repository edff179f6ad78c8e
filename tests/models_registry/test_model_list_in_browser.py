"""In Chromium: the wizard lists a server's models when its URL is entered."""

import pytest
from playwright.sync_api import expect

from models_registry.models import Registry
from tests import factories
from tests.e2e.test_onboarding import sign_in
from tests.support.browser import axe_violations

pytestmark = pytest.mark.browser


def test_model_is_chosen_in_the_registry_step(page, live_server, fake_mlflow, anna, settings):
    settings.OUTGOING_ALLOWED_HOSTS = ["127.0.0.1", "localhost"]
    for name in ("churn", "house-price"):
        anna.model(name)
    project = factories.project("credit")
    sign_in(page, live_server, factories.member("oskar", project, "project-admin"))
    page.goto("/projects/credit/set-up/?model=")
    page.get_by_label("URL", exact=True).fill(fake_mlflow.url)
    page.keyboard.press("Tab")
    page.get_by_label("house-price").check()
    assert not axe_violations(page)
    page.get_by_role("button", name="Connect MLflow").click()
    expect(page.get_by_text("Registry saved.")).to_be_visible()
    assert Registry.objects.get().name_pattern == "house-price"
