"""Models are chosen from the registry's list, and an environment's alias on a page."""

import pytest
from django.urls import reverse

from catalog.secrets.models import StoredSecret
from models_registry.clients.naming import build_exact_pattern, matches_patterns
from models_registry.models import Registry
from models_registry.sync.aliases import get_environment_alias
from tests import factories

LIST = "/projects/credit/model-registries/models/"


@pytest.fixture
def admin(cached_credit, client):
    client.force_login(factories.person("oskar"))
    return client


@pytest.fixture
def server(fake_mlflow, anna):
    anna.model("churn")
    anna.model("fraud")
    anna.prompt("greeting", "Hi.")
    return {"tracking_url": fake_mlflow.url}


def test_list_has_models_and_prompts_and_keeps_the_choice(admin, server):
    html = " ".join(admin.post(LIST, {**server, "models": "fraud"}).text.split())
    assert 'value="fraud" checked' in html
    assert all(f'value="{name}" >' in html for name in ("churn", "greeting"))


def test_pasted_credentials_are_not_stored_or_shown(admin, server):
    html = admin.post(LIST, {**server, "credentials_value": "anna:hunter2"}).text
    assert "churn" in html
    assert "hunter2" not in html
    assert not StoredSecret.objects.exists()


def test_secret_that_is_not_bound_is_not_sent(admin, server, fake_mlflow, secrets):
    (secrets / "other").write_text("token")
    fake_mlflow.calls.clear()
    assert "Cannot list the models" in admin.post(LIST, {**server, "credentials": "other"}).text
    assert fake_mlflow.calls == []


def test_host_must_be_allowed(admin, server, fake_mlflow, settings):
    settings.OUTGOING_ALLOWED_HOSTS = []
    fake_mlflow.calls.clear()
    assert "OUTGOING_ALLOWED_HOSTS" in admin.post(LIST, server).text
    assert fake_mlflow.calls == []


@pytest.mark.parametrize(
    "url", [LIST, "/projects/credit/new-model-registry/", "/projects/credit/set-up/registry/"]
)
def test_listing_needs_manage_project(admin, server, fake_mlflow, url):
    admin.force_login(factories.person("priya"))
    fake_mlflow.calls.clear()
    assert admin.post(url, {**server, "name": "main"}).status_code == 403
    assert fake_mlflow.calls == []


@pytest.mark.parametrize(
    ("fields", "pattern"),
    [
        ({"models": ["churn", "greeting"]}, "churn, greeting"),
        ({"models": ["churn"], "name_pattern": "fraud-*"}, "churn, fraud-*"),
        ({"name_pattern": "*"}, "*"),
    ],
)
def test_wizard_saves_the_choice_in_one_submission(admin, server, fields, pattern):
    assert admin.post("/projects/credit/set-up/registry/", server | fields).status_code == 302
    assert Registry.objects.get().name_pattern == pattern


def test_form_without_a_choice_shows_the_list(admin, server):
    response = admin.post("/projects/credit/set-up/registry/", server)
    assert response.status_code == 422
    assert 'value="churn"' in response.text
    assert not Registry.objects.exists()


def test_only_model_needs_no_choice(admin, fake_mlflow, anna):
    anna.model("churn")
    admin.post("/projects/credit/set-up/registry/", {"tracking_url": fake_mlflow.url})
    assert Registry.objects.get().name_pattern == "churn"


def test_edit_page_separates_names_from_patterns(admin, model_project):
    model_project.change(name_pattern="churn, fraud-*")
    page = admin.get(reverse("models_registry:edit-registry", args=[model_project.registry.pk]))
    html = " ".join(page.text.split())
    assert 'value="churn" checked' in html
    assert 'value="fraud-*"' in html


@pytest.mark.parametrize("name", ["a*", "a[1]", "a, b", " a?"])
def test_exact_pattern_matches_its_name(name):
    assert matches_patterns(name, build_exact_pattern(name))
    assert not matches_patterns("a1", build_exact_pattern(name))


def test_alias_is_chosen_on_a_page_with_manage_project(admin, model_project):
    url = "/projects/credit/environments/staging/model-alias/"
    staging = model_project.project.environments.get(name="staging")
    assert admin.post(url, {"alias": "latest"}).status_code == 422
    assert admin.post(url, {"alias": "candidate"}).status_code == 302
    admin.force_login(factories.person("priya"))
    assert admin.post(url, {"alias": "other"}).status_code == 403
    assert get_environment_alias(staging) == "candidate"
