"""Adding registries of each kind through the page and the API."""

import pytest
from django.urls import reverse

from models_registry.models import Registry
from tests import factories
from tests.support.api_clients import create_api_client

pytestmark = pytest.mark.core


def test_page_adds_and_edits_the_selected_kind(cached_credit, client):
    client.force_login(factories.person("oskar"))
    url = reverse("models_registry:new-registry", args=[cached_credit.slug])
    assert client.get(f"{url}?kind=other").status_code == 404
    assert "webhook_secret" not in client.get(f"{url}?kind=huggingface").text
    fields = {"tracking_url": "https://hub.example.com", "name_pattern": "acme/a@v1"}
    client.post(f"{url}?kind=huggingface", {"name": "hub", **fields})
    edit_url = reverse("models_registry:edit-registry", args=[Registry.objects.get().pk])
    client.post(edit_url, {**fields, "name_pattern": "acme/*"})
    assert Registry.objects.values_list("kind", "name_pattern").get() == ("huggingface", "acme/*")


def test_api_validates_the_settings_for_the_kind(cached_credit):
    api = create_api_client(factories.person("oskar"))

    def post(**fields):
        body = {"name": "main", "tracking_url": "https://registry.example.com", **fields}
        return api.post("/api/v1/projects/credit/model-registries/", body, format="json")

    for fields, message in (
        ({"kind": "other"}, "mlflow, huggingface, sagemaker, wandb"),
        ({"kind": "huggingface"}, "is not a Hugging Face repository"),
        ({"kind": "huggingface", "name_pattern": "a/b", "webhook_secret": "credit"}, "webhooks"),
        ({"kind": "sagemaker"}, "no AWS region"),
        ({"kind": "sagemaker", "tracking_url": "https://s.eu-west-1.example.com"}, "credentials"),
        ({"kind": "wandb"}, "entity and project"),
    ):
        response = post(**fields)
        assert response.status_code in {400, 422}
        assert message in response.text
    assert post().json()["kind"] == "mlflow"
