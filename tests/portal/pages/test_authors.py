"""Pages for an artifact version's authors and a service account's identities."""

from django.urls import reverse

from catalog.models import Identity
from tests import factories


def test_missing_authors_can_be_added_on_the_version_page(world, as_):
    version = world.version(authors=[])
    page = reverse("releases:artifact-version", args=[version.pk])
    assert "Add missing authors" not in as_("vera").get(page).content.decode()
    client = as_("priya")
    assert "Add missing authors" in client.get(page).content.decode()
    authors = "Dana Doe <dana@example.com>\n\ntom@example.com\ndanadoe"
    response = client.post(
        reverse("releases:add-authors", args=[version.pk]), {"authors": authors}, follow=True
    )
    assert "Authors added to" in response.content.decode()
    version.refresh_from_db()
    assert version.authors == [
        {"name": "Dana Doe", "email": "dana@example.com"},
        {"email": "tom@example.com"},
        {"login": "danadoe"},
    ]


def test_empty_author_list_is_rejected(world, as_):
    version = world.version()
    url = reverse("releases:add-authors", args=[version.pk])
    response = as_("priya").post(url, {"authors": ""})
    assert response.status_code == 422
    assert "already lists all of these authors" in response.content.decode()


def test_service_account_identity_can_be_added_and_removed(world, as_):
    account = factories.service_account(world.project, "merges").user
    page = reverse("catalog:service-account", args=[account.username])
    add = reverse("catalog:add-machine-identity", args=[account.username])
    data = {"kind": "email", "value": "noreply@github.com"}
    assert as_("priya").post(add, data).status_code == 403
    admin = as_("admin")
    admin.post(add, data)
    assert "noreply@github.com" in admin.get(page).content.decode()
    identity = Identity.objects.get(user=account)
    admin.post(reverse("catalog:remove-machine-identity", args=[account.username, identity.pk]))
    assert not Identity.objects.filter(user=account).exists()
