"""A team whose model service Gatehouse cannot read finishes the wizard with a pipeline."""

import html
import re

from catalog.models import Project
from tests.portal.pages.test_setup import get_next_step, set_up

__all__ = ["set_up"]
SKIP_LINK = re.compile(r'href="([^"]+)">Continue without a registry')


def skip_registry(page):
    return page.client.get(html.unescape(SKIP_LINK.search(page.text)[1]))


def test_link_leads_past_the_registry_until_the_pipeline_exists(set_up):
    address = {"tracking_url": "azureml://westeurope.api.azureml.ms/mlflow/v1.0"}
    refused = set_up().client.post("/projects/orders/set-up/registry/", address)
    assert get_next_step(skip_registry(refused)) == "environments"

    set_up("environments", reached="manual")
    production = Project.objects.get(slug="orders").environments.get(name="production")
    page = set_up("policy", **{f"in_{production.pk}": "preset:model-and-service"})
    assert get_next_step(page) == "registry"
    assert list_open_forms(skip_registry(page)) == ["people"]

    page = set_up("people", members="tom", for_risk_or_validator="priya")
    assert list_open_forms(skip_registry(page)) == ["pipeline"]
    set_up("pipeline", use_token="on")
    assert get_next_step(set_up()) == "pipeline"
    assert get_next_step(page.client.get("/projects/orders/set-up/?model=")) == "registry"


def list_open_forms(page):
    return re.findall(r'<details[^>]*\bopen>.*?action="[^"]*/set-up/(\w+)/"', page.text, re.DOTALL)
