"""A team whose model service Gatehouse cannot read finishes the wizard with a pipeline."""

import html
import re

import pytest

from catalog.models import Project
from portal.setup.project_policies import list_metric_gates
from tests import factories
from tests.portal.pages.test_setup import get_active_versions, get_next_step, page_text, set_up

__all__ = ["set_up"]
SKIP_LINK = re.compile(r'href="([^"]+)">Continue without a registry')
WIZARD = "/projects/orders/set-up/"
STEP = f"{WIZARD}pipeline-model/"
REGISTER = "register gatehouse-model/files --kind model --name churn "


@pytest.fixture
def admin(set_up):
    return set_up().client


def skip_registry(page):
    return page.client.get(html.unescape(SKIP_LINK.search(page.text)[1]))


def list_steps(page):
    return [row["step"].name for row in page.context["steps"]]


def test_naming_the_model_replaces_the_registry_for_good(set_up, admin):
    address = {"tracking_url": "azureml://westeurope.api.azureml.ms/mlflow/v1.0"}
    refused = admin.post(f"{WIZARD}registry/", address)
    assert get_next_step(skip_registry(refused)) == "pipeline-model"
    assert get_next_step(admin.post(STEP, {"model": "churn"}, follow=True)) == "environments"

    set_up("environments", reached="pipeline")
    assert get_next_step(set_up("policy")) == "people"
    assert list_metric_gates(get_active_versions()["production"].document)
    assert (
        get_next_step(set_up("people", members="tom", for_risk_or_validator="priya")) == "pipeline"
    )

    for page in (set_up("pipeline", use_token="on"), admin.get("/projects/orders/pipeline/")):
        assert REGISTER in page_text(page)
        assert "register image.json" in page_text(page)
        assert "Deploy the model at <code>$GATEHOUSE_MODEL_URI" in page_text(page)
    assert "registry" not in list_steps(set_up())
    assert get_next_step(admin.get(f"{WIZARD}?model=")) == "registry"


def test_model_preset_leads_to_the_registry_until_it_is_skipped(set_up):
    set_up("environments", reached="manual")
    production = Project.objects.get(slug="orders").environments.get(name="production")
    page = set_up("policy", **{f"in_{production.pk}": "preset:model-and-service"})
    assert get_next_step(page) == "registry"
    assert get_next_step(skip_registry(page)) == "pipeline-model"


def test_project_can_ship_only_the_model(set_up, admin):
    admin.post(STEP, {"model": "churn", "is_model_only": "on"})
    set_up("environments", reached="pipeline")
    page = set_up("pipeline", use_token="on")
    script = page.context["snippet"].text
    assert script.count("gatehouse register ") == 1
    assert REGISTER in script
    assert "--verify" not in script
    assert "Build output" not in page_text(page)
    assert "where builds are kept" not in page_text(page).lower()


def test_policy_summary_of_a_model_only_project_omits_the_tests(set_up, admin):
    admin.post(STEP, {"model": "churn", "is_model_only": "on"})
    set_up("environments", reached="pipeline")
    production = Project.objects.get(slug="orders").environments.get(name="production")
    text = page_text(set_up("policy", **{f"in_{production.pk}": "preset:model-and-service"}))
    summaries = re.findall(r"Model and service[^(<]*\(requires ([^)]*)\)", text)
    assert set(summaries) == {"the quality gate and 1 approval"}


def test_model_can_be_added_to_a_pipeline_and_removed_again(set_up, admin):
    set_up("environments", reached="pipeline")
    before = set_up("pipeline", use_token="on", system="gitlab").context["snippet"].text
    page = admin.post(STEP, {"model": "churn"}, follow=True)
    assert "Copy the pipeline to your repository again." in page_text(page)
    assert REGISTER in page.context["snippet"].text

    page = set_up("pipeline-model", model="")
    assert page.context["snippet"].text == before
    assert "pipeline-model" not in list_steps(page)


@pytest.mark.parametrize(
    ("name", "error"),
    [("", "required"), ("a b; rm", "Use letters"), ("api", "The artifact api is not a model.")],
)
def test_invalid_name_is_explained(admin, name, error):
    factories.version(Project.objects.get(slug="orders"), "api", "1.0.0")
    response = admin.post(STEP, {"model": name})
    assert response.status_code == 422
    assert error in page_text(response)


def test_developer_cannot_name_the_model(admin, as_):
    factories.member("tom", Project.objects.get(slug="orders"), "developer")
    assert as_("tom").post(STEP, {"model": "churn"}).status_code == 403
