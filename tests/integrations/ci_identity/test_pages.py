"""The page on which a repository is let in, and its pipeline copied."""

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


def at(world, rest=""):
    return f"/service-accounts/{world.machine.user.username}/trusts/{rest}"


def test_a_repository_is_let_in_and_out_again(world, browse, issuer):
    oskar = browse("oskar")
    answer = oskar.post(at(world, "github/"), {**REPOSITORY, "issuer": issuer.url}, follow=True)
    assert answer.status_code == 200
    row = Trust.objects.get()
    assert row.claims == {
        "repository_id": "777",
        "repository_owner_id": "4242",
        "environment": "production",
    }
    assert "repository_id=777" in answer.content.decode()
    oskar.post(at(world, f"{row.pk}/end/"))
    assert not Trust.objects.active().exists()


def test_a_name_for_a_number_is_refused_where_it_was_typed(world, browse, issuer):
    typed = {**REPOSITORY, "claims.repository_id": "acme/payments", "issuer": issuer.url}
    answer = browse("oskar").post(at(world, "github/"), typed)
    assert answer.status_code == 422
    assert "is no repository_id of GitHub Actions" in answer.content.decode()
    assert list(answer.context["form"].errors) == ["claims.repository_id"]


def test_a_new_machine_gets_the_role_of_a_pipeline_in_one_step(world, browse):
    machine = factories.service_account(world.project, "fresh-ci", role="")
    oskar, there = browse("oskar"), f"/service-accounts/{machine.user.username}/"
    assert "It may do nothing yet" in oskar.get(f"{there}trusts/").content.decode()
    assert "Continuous integration" in oskar.post(f"{there}build/", follow=True).content.decode()
    assert "It may do nothing yet" not in oskar.get(f"{there}trusts/").content.decode()


def test_who_may_not_manage_it_sees_whom_it_trusts_and_no_form(world, browse):
    page = browse("vera").get(at(world)).content.decode()
    assert "Trust these jobs" not in page
    assert browse("vera").post(at(world, "github/"), REPOSITORY).status_code == 422
    assert browse("olga").get(at(world)).status_code == 404


@pytest.mark.parametrize("kind", sorted(get_issuer_types()))
def test_every_ci_has_a_pipeline_for_this_project_and_portal(world, browse, kind, settings):
    settings.PUBLIC_URL = "https://portal.acme.example"
    page = browse("oskar").get(at(world, f"{kind}/")).content.decode()
    assert "portal.acme.example" in page
    assert "gatehouse.example.com" not in page


def test_the_pipeline_of_a_new_project_sends_one_image_with_all_reports_to_its_first_environment(
    world, browse
):
    pipeline = browse("oskar").get(at(world, "gitlab/")).context["pipeline"]
    assert "register api.json --report 'reports/*'" in pipeline
    assert "worker" not in pipeline
    assert "request staging" in pipeline
