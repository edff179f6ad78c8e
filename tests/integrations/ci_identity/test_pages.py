"""The OIDC trust page and its sample pipelines."""

import pytest
from django.test import Client

from integrations.ci_identity.issuers.registry import get_issuer_types
from integrations.ci_identity.models import Trust
from tests import factories

pytestmark = pytest.mark.django_db
REPOSITORY = {
    "claims.repository_id": "777",
    "claims.repository_owner_id": "4242",
    "claims": "environment = production",
}


@pytest.fixture
def browse(world):
    def sign_in(username):
        client = Client()
        client.force_login(
            factories.person(username), backend="django.contrib.auth.backends.ModelBackend"
        )
        return client

    return sign_in


def trusts_url(world, rest=""):
    return f"/service-accounts/{world.service_account.user.username}/trusts/{rest}"


def test_page_adds_and_removes_trust(world, browse, issuer):
    oskar = browse("oskar")
    response = oskar.post(
        trusts_url(world, "github/"), {**REPOSITORY, "issuer": issuer.url}, follow=True
    )
    assert response.status_code == 200
    row = Trust.objects.get()
    assert row.claims == {
        "repository_id": "777",
        "repository_owner_id": "4242",
        "environment": "production",
    }
    assert "repository_id=777" in response.content.decode()
    oskar.post(trusts_url(world, f"{row.pk}/end/"))
    assert not Trust.objects.active().exists()


def test_repository_name_instead_of_id_is_a_field_error(world, browse, issuer):
    form = {**REPOSITORY, "claims.repository_id": "acme/payments", "issuer": issuer.url}
    response = browse("oskar").post(trusts_url(world, "github/"), form)
    assert response.status_code == 422
    assert "is not a valid repository_id for GitHub Actions" in response.content.decode()
    assert list(response.context["form"].errors) == ["claims.repository_id"]


def test_new_service_account_gets_ci_role_in_one_step(world, browse):
    account = factories.service_account(world.project, "fresh-ci", role="")
    oskar, url = browse("oskar"), f"/service-accounts/{account.user.username}/"
    assert "This service account has no role" in oskar.get(f"{url}trusts/").content.decode()
    assert "Continuous integration" in oskar.post(f"{url}build/", follow=True).content.decode()
    assert "This service account has no role" not in oskar.get(f"{url}trusts/").content.decode()


def test_viewer_sees_trusts_but_cannot_add_one(world, browse):
    page = browse("vera").get(trusts_url(world)).content.decode()
    assert "Add trust" not in page
    assert browse("vera").post(trusts_url(world, "github/"), REPOSITORY).status_code == 422
    assert browse("olga").get(trusts_url(world)).status_code == 404


@pytest.mark.parametrize("kind", sorted(get_issuer_types()))
def test_sample_pipeline_uses_public_url(world, browse, kind, settings):
    settings.PUBLIC_URL = "https://portal.acme.example"
    page = browse("oskar").get(trusts_url(world, f"{kind}/")).content.decode()
    assert "portal.acme.example" in page
    assert "gatehouse.example.com" not in page


def test_sample_pipeline_sends_one_image_through_every_environment(world, browse):
    pipeline = browse("oskar").get(trusts_url(world, "gitlab/")).context["snippet"].text
    assert "register image.json" in pipeline
    assert "worker" not in pipeline
    assert pipeline.index("request staging") < pipeline.index("request production")
