"""A team whose model service Gatehouse cannot read finishes the wizard with a pipeline."""

import html
import re

from catalog.models import Project
from models_registry.clients.registries.mlflow.limits import REGISTER_COMMAND
from portal.setup.project_policies import list_metric_gates
from tests.portal.pages.test_setup import (
    get_active_versions,
    get_next_step,
    page_text,
    set_up,
    step_submitter,
)

__all__ = ["set_up"]
SKIP_LINK = re.compile(r'href="([^"]+)">Continue without a registry')


def skip_registry(page):
    return page.client.get(html.unescape(SKIP_LINK.search(page.text)[1]))


def continue_on(page, step, **fields):
    return step_submitter(page.client, page.wsgi_request.get_full_path())(step, **fields)


def test_one_click_leads_past_the_registry_to_the_pipeline(set_up):
    address = {"tracking_url": "azureml://westeurope.api.azureml.ms/mlflow/v1.0"}
    refused = set_up().client.post("/projects/orders/set-up/registry/", address)
    page = skip_registry(refused)
    assert get_next_step(page) == "environments"

    page = continue_on(page, "environments", reached="manual")
    page = continue_on(page, "policy")
    assert get_next_step(page) == "people"
    assert list_metric_gates(get_active_versions()["production"].document)

    page = continue_on(page, "people", members="tom", for_risk_or_validator="priya")
    assert get_next_step(page) == "pipeline"
    continue_on(page, "pipeline", use_token="on")
    assert get_next_step(set_up()) == "pipeline"
    assert REGISTER_COMMAND in page_text(set_up())
    assert get_next_step(page.client.get("/projects/orders/set-up/?model=")) == "registry"


def test_model_preset_leads_to_the_registry_until_it_is_skipped(set_up):
    set_up("environments", reached="manual")
    production = Project.objects.get(slug="orders").environments.get(name="production")
    page = set_up("policy", **{f"in_{production.pk}": "preset:model-and-service"})
    assert get_next_step(page) == "registry"
    assert REGISTER_COMMAND not in page_text(page)
    assert get_next_step(skip_registry(page)) == "people"
