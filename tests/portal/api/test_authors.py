"""Authors over REST: those who were missing, and a bot's address."""

from catalog.models import Identity


def add(client, version, **body):
    return client.post(f"/api/v1/artifact-versions/{version['id']}/authors/", body)


def test_missing_authors_are_added(world):
    version = world.version()
    dana = {"name": "Dana", "email": "dana@example.com"}
    answer = add(world.ci, version, authors=[dana], authors_since="e" * 40)
    assert answer.status_code == 200
    source = answer.json()["source"]
    assert source["authors"] == [*version["source"]["authors"], dana]
    assert source["authors_since"] == "e" * 40


def test_who_may_not_register_may_not_name_authors(world):
    version = world.version()
    dana = [{"email": "dana@example.com"}]
    assert add(world.as_("vera"), version, authors=dana).status_code == 403
    assert add(world.as_("olga"), version, authors=dana).status_code == 404
    nothing = add(world.ci, version)
    assert (nothing.status_code, list(nothing.json()["errors"])) == (400, ["authors"])


def test_a_machine_has_names_in_other_systems(world):
    path = f"/api/v1/service-accounts/{world.machine.user.username}/identities/"
    body = {"kind": "email", "value": "noreply@github.com"}
    assert world.as_("vera").post(path, body).status_code == 403
    made = world.as_("admin").post(path, body)
    assert made.status_code == 201
    assert Identity.objects.get(pk=made.json()["id"]).user == world.machine.user
    assert world.as_("admin").delete(f"{path}{made.json()['id']}/").status_code == 204
