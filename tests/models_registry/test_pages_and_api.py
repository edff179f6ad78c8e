"""Model and registry pages and API endpoints: content, permissions and query counts."""

import re

import pytest
from django.core.management import call_command
from django.db import connection
from django.test.utils import CaptureQueriesContext
from django.urls import reverse

from models_registry.models import Finding
from models_registry.workers import registry_sync
from tests import factories
from tests.models_registry.scenario import register_trained_version
from tests.models_registry.sync.test_import import DATASET, GIT
from tests.support.api_clients import create_api_client


@pytest.fixture
def imported_model(model_project, anna):
    """Import a model with two versions and one finding."""
    anna.model("credit-risk")
    register_trained_version(
        anna,
        tags=GIT,
        params={"C": 0.5},
        metrics=[("auc", 0.9, 2), ("loss", "NaN", 0)],
        datasets=[DATASET],
    )
    register_trained_version(anna)
    model_project.sync()
    anna.alias("credit-risk", "champion", 2)
    model_project.sync()
    return model_project


@pytest.fixture
def client_for(client):
    def signed_in(username):
        client.force_login(factories.person(username))
        return client

    return signed_in


def page_urls(model_project):
    return {
        "models": reverse("models_registry:models", args=[model_project.project.slug]),
        "model": model_project.model("credit-risk").artifact.inventory_model.get_absolute_url(),
        "version": reverse(
            "models_registry:version", args=[model_project.version("credit-risk").pk]
        ),
        "registry": reverse("models_registry:registry", args=[model_project.registry.pk]),
        "live": reverse("models_registry:registry-live", args=[model_project.registry.pk]),
    }


def test_pages_are_visible_to_members_only(imported_model, client_for):
    visible = {
        name: client_for("vera").get(page).status_code
        for name, page in page_urls(imported_model).items()
    }
    assert visible == {"models": 200, "model": 200, "version": 200, "registry": 200, "live": 286}
    hidden = {
        client_for("olga").get(page).status_code for page in page_urls(imported_model).values()
    }
    assert hidden == {404}


def test_registered_model_url_leads_to_the_one_model_page(imported_model, client_for):
    url = reverse("models_registry:model", args=[imported_model.model("credit-risk").pk])
    assert client_for("olga").get(url).status_code == 404
    page = client_for("vera").get(url, follow=True)
    assert page.redirect_chain == [(page_urls(imported_model)["model"], 302)]
    for text in ("Validation not required", "Versions", "Alias champion of credit-risk was set"):
        assert text in page.text


def test_version_page_shows_imported_metadata(imported_model, client_for):
    visible = client_for("vera").get(page_urls(imported_model)["version"]).content.decode()
    for text in ("4f1c4f1c", "NaN", "0.9", "label only", "anna", "MLmodel", "sklearn", "yes"):
        assert text in visible


def test_registry_page_shows_sync_status_and_findings(imported_model, client_for):
    visible = client_for("vera").get(page_urls(imported_model)["registry"]).content.decode()
    assert "Up to date" in visible
    assert "Alias champion of credit-risk was set to version 2 in MLflow" in visible
    assert "Sync now" not in visible
    assert (
        "Sync now"
        in client_for("oskar").get(page_urls(imported_model)["registry"]).content.decode()
    )


@pytest.mark.slow
def test_query_count_does_not_grow_with_models(imported_model, anna, client_for):
    client = client_for("oskar")

    def count_queries():
        counts = {}
        for name, page in page_urls(imported_model).items():
            client.get(page)
            with CaptureQueriesContext(connection) as queries:
                client.get(page)
            counts[name] = len(queries)
        return counts

    baseline = count_queries()
    for number in range(4):
        anna.model(f"fraud-{number}")
        register_trained_version(anna, f"fraud-{number}")
        register_trained_version(anna)
        anna.alias("credit-risk", f"shadow-{number}", 1)
    imported_model.sync()
    assert count_queries() == baseline


@pytest.mark.parametrize("username", ["vera", "tom", "priya"])
def test_posts_require_manage_project(imported_model, client_for, username):
    finding = Finding.objects.get()
    posts = [
        ("new-registry", ["credit"], {"name": "x", "tracking_url": "https://x.example"}),
        ("edit-registry", [imported_model.registry.pk], {"tracking_url": "https://x.example"}),
        ("sync-now", [imported_model.registry.pk], {}),
        ("settle-finding", [finding.pk], {"comment": "fine"}),
    ]
    before = imported_model.events()
    for name, args, fields in posts:
        response = client_for(username).post(reverse(f"models_registry:{name}", args=args), fields)
        assert (name, response.status_code) == (name, 403)
    assert imported_model.events() == before
    assert Finding.objects.get().state == "open"


def test_project_admin_can_manage_registries_and_resolve_findings(
    imported_model, client_for, fake_mlflow
):
    oskar = client_for("oskar")
    fields = {"name": "second", "tracking_url": fake_mlflow.url, "name_pattern": "a*,b*"}
    added = oskar.post(reverse("models_registry:new-registry", args=["credit"]), fields)
    assert added.status_code == 302
    pk = int(added.url.strip("/").split("/")[-1])
    changed = {**fields, "name_pattern": "c*", "is_active": "on"}
    oskar.post(reverse("models_registry:edit-registry", args=[pk]), changed)
    oskar.post(reverse("models_registry:sync-now", args=[pk]))
    resolve_url = reverse("models_registry:settle-finding", args=[Finding.objects.get().pk])
    assert oskar.post(resolve_url, {"comment": "agreed with anna"}).status_code == 302
    assert imported_model.events()[-4:] == [
        "models_registry.registry_created",
        "models_registry.registry_changed",
        "models_registry.sync_requested",
        "models_registry.finding_settled",
    ]
    again = oskar.post(resolve_url, {"comment": "again"})
    assert again.status_code == 409
    assert "This finding is already resolved" in again.content.decode()


def test_comment_error_appears_only_in_its_findings_dialog(imported_model, client_for, anna):
    anna.alias("credit-risk", "shadow", 1)
    imported_model.sync()
    newest, first = Finding.objects.order_by("-pk")
    resolve_url = reverse("models_registry:settle-finding", args=[first.pk])
    response = client_for("oskar").post(resolve_url, {"comment": ""})
    assert response.status_code == 422
    page = response.content.decode()
    assert page.count("data-focus") == 1
    dialogs = re.findall(r"<dialog.*?</dialog>", page, re.DOTALL)
    [visible] = [dialog for dialog in dialogs if "data-focus" in dialog]
    assert f'id="settle-{first.pk}"' in visible
    for finding in (newest, first):
        assert page.count(f'id="id_finding_{finding.pk}_comment"') == 1


def test_registry_form_shows_url_error(model_project, client_for):
    fields = {"name": "x", "tracking_url": "http://169.254.169.254", "name_pattern": "*"}
    response = client_for("oskar").post(
        reverse("models_registry:new-registry", args=["credit"]), fields
    )
    assert response.status_code == 422
    assert "OUTGOING_ALLOWED_HOSTS" in response.content.decode()


def test_api_returns_models_versions_findings_and_registries(imported_model):
    vera = create_api_client(factories.person("vera"))
    (model,) = vera.get("/api/v1/projects/credit/models/").json()["results"]
    assert model["aliases"] == {"champion": 2}
    assert (model["newest_version"], model["open_findings"]) == (2, 1)
    versions = vera.get(f"/api/v1/models/{model['id']}/versions/").json()["results"]
    assert [version["version"] for version in versions] == [2, 1]
    version = vera.get(f"/api/v1/model-versions/{versions[1]['id']}/").json()
    assert version["metrics"][0]["value"] == 0.9
    assert version["metrics"][1]["said"] == "NaN"
    assert version["datasets"][0]["strength"] == "weak"
    assert version["digest"] == imported_model.version("credit-risk").artifact_version.digest
    (finding,) = vera.get("/api/v1/projects/credit/model-findings/?state=open").json()["results"]
    assert (finding["kind"], finding["environment"]) == ("alias_set", "production")
    (registry,) = vera.get("/api/v1/projects/credit/model-registries/").json()["results"]
    assert registry["sync"]["result"] == "succeeded"
    assert registry["webhook_url"].endswith(f"/{imported_model.registry.webhook_key}/")


def test_api_returns_404_for_non_member(imported_model):
    olga = create_api_client(factories.person("olga"))
    for path in (
        "projects/credit/models/",
        f"models/{imported_model.model('credit-risk').pk}/",
        f"models/{imported_model.model('credit-risk').pk}/versions/",
        f"model-versions/{imported_model.version('credit-risk').pk}/",
        "projects/credit/model-findings/",
        "projects/credit/model-registries/",
        f"model-registries/{imported_model.registry.pk}/",
    ):
        assert olga.get(f"/api/v1/{path}").status_code == 404


def test_sync_command_reports_progress_and_failure(model_project, anna, capsys, fake_mlflow):
    anna.model("credit-risk")
    register_trained_version(anna)
    call_command("sync_models", "credit")
    output = capsys.readouterr().out
    assert "credit/main: Fetching models.\n" in output
    assert "credit/main: Importing new versions: 0 of 1.\n" in output
    assert "credit/main: Sync complete: 1 new versions. 1 models, 1 versions." in output
    assert "credit/main: read files for 1 of 1 versions." in output
    fake_mlflow.faults.append(lambda call, params: "close")
    with pytest.raises(SystemExit):
        call_command("sync_models")
    assert "Cannot reach MLflow" in capsys.readouterr().out


def test_disabled_registry_is_not_synced(model_project, fake_mlflow):
    model_project.change(is_active=False)
    assert not registry_sync.sync(model_project.registry.pk)
    assert fake_mlflow.calls == []
