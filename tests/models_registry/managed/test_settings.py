"""The form and the API recognize a Databricks workspace's address and a SageMaker ARN."""

import pytest

from catalog.errors import InvalidInput
from catalog.secrets.actions import set_secret
from catalog.secrets.models import StoredSecret
from models_registry.actions.create_registry import RegistrySpec, create_registry
from models_registry.models import Registry
from tests import factories
from tests.models_registry.managed.scenario import MODEL
from tests.support.fake_databricks import WORKSPACE
from tests.support.fake_sagemaker_mlflow import APP_ARN, SERVER_ARN

LIST = "/projects/credit/model-registries/models/"
NEW = "/projects/credit/new-model-registry/"
HOST = WORKSPACE.removeprefix("https://")
SERVER_HOST = "eu-central-1.experiments.sagemaker.aws"


@pytest.fixture
def admin(cached_credit, client):
    client.force_login(factories.person("oskar"))
    return client


@pytest.fixture
def fields(connection):
    server, address, secret = connection
    return {"tracking_url": address, "endpoint_url": server.url, "credentials_value": secret}


@pytest.mark.parametrize(
    ("pasted", "stored", "service", "host"),
    [
        (f"{WORKSPACE}/explore/data/models/a/b?o=123#x", WORKSPACE, "databricks", HOST),
        (f" {HOST.upper()} ", WORKSPACE, "databricks", HOST),
        (f"http://{HOST}:443/", WORKSPACE, "databricks", HOST),
        (f" {SERVER_ARN}\n", SERVER_ARN, "sagemaker", SERVER_HOST),
        (f'MLFLOW_TRACKING_URI="{SERVER_ARN}"\u200b', SERVER_ARN, "sagemaker", SERVER_HOST),
        (f"`{SERVER_ARN}/`", SERVER_ARN, "sagemaker", SERVER_HOST),
        (f"export DATABRICKS_HOST='{WORKSPACE}'", WORKSPACE, "databricks", HOST),
        (APP_ARN, APP_ARN, "sagemaker", "mlflow.sagemaker.eu-central-1.app.aws"),
        (f"{WORKSPACE}.example.com", f"{WORKSPACE}.example.com", "", f"{HOST}.example.com"),
    ],
)
def test_pasted_address_is_recognized(admin, pasted, stored, service, host):
    """The registry is disabled, so nothing is contacted."""
    fields = {"tracking_url": pasted, "credentials_value": "a:b", "name_pattern": "*"}
    assert admin.post(NEW, {"name": "main", **fields}).status_code == 302
    registry = Registry.objects.get()
    assert (registry.tracking_url, registry.service, registry.is_active) == (stored, service, False)
    assert StoredSecret.objects.get().hosts == [host]


def test_form_explains_the_service_before_it_connects(admin):
    assert "tested only against a simulation" in admin.get(NEW).text
    html = admin.post(LIST, {"tracking_url": f"{WORKSPACE}/?o=1"}).text
    assert "Moving an alias does not update a Databricks serving endpoint" in html
    assert "CLIENT_ID:CLIENT_SECRET" in html
    assert "ACCESS_KEY_ID" in admin.post(LIST, {"tracking_url": SERVER_ARN}).text


def test_form_for_model_packages_sends_an_mlflow_arn_to_the_right_form(admin):
    fields = {"name": "main", "tracking_url": SERVER_ARN, "credentials_value": "a:b"}
    assert "Add it as an MLflow registry" in admin.post(f"{NEW}?kind=sagemaker", fields).text


def test_form_lists_models_and_tests_the_connection(admin, fields, server):
    assert f'value="{MODEL}"' in admin.post(LIST, fields).text
    assert "has every privilege" in admin.post(LIST, {**fields, "test_connection": 1}).text
    server.revoked |= {("OWNER", MODEL), "sagemaker-mlflow:SetRegisteredModelAlias"}
    html = admin.post(LIST, {**fields, "test_connection": 1}).text
    assert "The connection test failed" in html
    assert "Ownership" in html or "SetRegisteredModelAlias" in html
    assert fields["credentials_value"] not in html


def test_connection_test_needs_manage_project(admin, fields, server):
    admin.force_login(factories.person("priya"))
    server.seen.clear()
    assert admin.post(LIST, {**fields, "test_connection": 1}).status_code == 403
    assert server.seen == []


def test_secret_for_another_host_is_not_sent_to_the_endpoint(admin, fields, server, cached_credit):
    hosts = [HOST, "eu-central-1.experiments.sagemaker.aws"]
    set_secret(cached_credit, name="key", value="a:b", hosts=hosts, by=factories.person("oskar"))
    server.seen.clear()
    fields |= {"credentials_value": "", "credentials": "key", "name": "main", "name_pattern": "*"}
    admin.post(LIST, {**fields, "test_connection": 1})
    assert (admin.post(NEW, fields).status_code != 302, server.seen) == (True, [])


@pytest.mark.parametrize(
    ("spec", "message"),
    [
        ({"credentials": ""}, "needs a secret with a token"),
        ({"workspace": "risk"}, "does not use MLflow workspaces"),
        ({"webhook_secret": "credit.key"}, "does not use webhooks"),
        ({"endpoint_url": "https://proxy.example?a"}, "without a query string"),
        ({"tracking_url": "https://a.example", "endpoint_url": "https://b.example"}, "Only Databr"),
    ],
)
def test_settings_that_do_not_fit_are_rejected(cached_credit, spec, message):
    spec = RegistrySpec(**{"tracking_url": WORKSPACE, "credentials": "credit.token", **spec})
    with pytest.raises(InvalidInput, match=message):
        create_registry(cached_credit, "main", spec, by=factories.person("oskar"))


@pytest.mark.parametrize(("has_models", "service"), [(True, ""), (False, "databricks")])
def test_workspace_url_of_0_6_0_keeps_its_imported_models(
    model_project, anna, secrets, has_models, service
):
    if has_models:
        anna.model("churn")
    model_project.sync()
    Registry.objects.update(tracking_url=WORKSPACE, is_active=False)
    model_project.registry.refresh_from_db()
    set_secret(model_project.project, name="key", value="a", hosts=[HOST], by=factories.admin())
    model_project.change(credentials="key")
    registry = Registry.objects.get()
    assert registry.service == service
    assert ("add the workspace" in registry.product.describe_unsupported(registry)) == has_models


@pytest.mark.browser
@pytest.mark.slow
def test_pasted_secret_does_not_follow_a_changed_address(
    transactional_db, admin, fields, fake_mlflow, page, live_server
):
    cookie = admin.cookies["sessionid"].value
    page.context.add_cookies([{"name": "sessionid", "value": cookie, "url": live_server.url}])
    page.goto(NEW)
    for name, value in fields.items():
        page.locator(f"[name={name}]").fill(value)
        page.keyboard.press("Tab")
    page.get_by_label(MODEL).wait_for()
    with page.expect_request(f"**{LIST}*") as listing:
        page.get_by_label("Custom endpoint").fill(fake_mlflow.url)
        page.keyboard.press("Tab")
    assert "credentials_value" not in listing.value.post_data
    page.get_by_text("Enter the registry's URL and credentials").wait_for()
