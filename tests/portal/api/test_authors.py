"""Adding missing authors and service account identities through the REST API."""

from catalog.models import Identity


def add_authors(client, version, **body):
    return client.post(f"/api/v1/artifact-versions/{version['id']}/authors/", body)


def test_missing_authors_are_added(world):
    version = world.version()
    dana = {"name": "Dana", "email": "dana@example.com"}
    response = add_authors(world.ci, version, authors=[dana], authors_since="e" * 40)
    assert response.status_code == 200
    source = response.json()["source"]
    assert source["authors"] == [*version["source"]["authors"], dana]
    assert source["authors_since"] == "e" * 40


def test_adding_authors_requires_register_permission(world):
    version = world.version()
    dana = [{"email": "dana@example.com"}]
    assert add_authors(world.as_("vera"), version, authors=dana).status_code == 403
    assert add_authors(world.as_("olga"), version, authors=dana).status_code == 404
    empty = add_authors(world.ci, version)
    assert (empty.status_code, list(empty.json()["errors"])) == (400, ["authors"])


def test_service_account_identities_can_be_added_and_removed(world):
    path = f"/api/v1/service-accounts/{world.service_account.user.username}/identities/"
    body = {"kind": "email", "value": "noreply@github.com"}
    assert world.as_("vera").post(path, body).status_code == 403
    created = world.as_("admin").post(path, body)
    assert created.status_code == 201
    assert Identity.objects.get(pk=created.json()["id"]).user == world.service_account.user
    assert world.as_("admin").delete(f"{path}{created.json()['id']}/").status_code == 204
