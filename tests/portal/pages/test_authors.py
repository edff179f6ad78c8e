"""Authors on the pages: a version's, and a machine's names."""

from django.urls import reverse

from catalog.models import Identity
from tests import factories


def test_missing_authors_are_named_on_the_versions_page(world, as_):
    version = world.version(authors=[])
    page = reverse("releases:artifact-version", args=[version.pk])
    assert "Name missing authors" not in as_("vera").get(page).content.decode()
    client = as_("priya")
    assert "Name missing authors" in client.get(page).content.decode()
    typed = "Dana Doe <dana@example.com>\n\ntom@example.com\ndanadoe"
    answer = client.post(
        reverse("releases:add-authors", args=[version.pk]), {"authors": typed}, follow=True
    )
    assert "names them now" in answer.content.decode()
    version.refresh_from_db()
    assert version.authors == [
        {"name": "Dana Doe", "email": "dana@example.com"},
        {"email": "tom@example.com"},
        {"login": "danadoe"},
    ]


def test_a_line_that_is_nobody_is_refused_at_its_field(world, as_):
    version = world.version()
    address = reverse("releases:add-authors", args=[version.pk])
    answer = as_("priya").post(address, {"authors": ""})
    assert answer.status_code == 422
    assert "names all of them already" in answer.content.decode()


def test_a_bots_address_is_noted_on_its_account(world, as_):
    machine = factories.service_account(world.project, "merges").user
    page = reverse("catalog:service-account", args=[machine.username])
    add = reverse("catalog:add-machine-identity", args=[machine.username])
    noted = {"kind": "email", "value": "noreply@github.com"}
    assert as_("priya").post(add, noted).status_code == 403
    admin = as_("admin")
    admin.post(add, noted)
    assert "noreply@github.com" in admin.get(page).content.decode()
    identity = Identity.objects.get(user=machine)
    admin.post(reverse("catalog:remove-machine-identity", args=[machine.username, identity.pk]))
    assert not Identity.objects.filter(user=machine).exists()
