"""Project administrators add, rotate and delete secrets, and nobody reads them back."""

import logging

import pytest
import yaml
from django.db import connection
from django.test.utils import CaptureQueriesContext

from audit.models import Event
from catalog.errors import InvalidInput, NotPermitted
from catalog.secrets.actions import delete_secret, set_secret
from catalog.secrets.models import SecretBinding, SecretSource, StoredSecret
from catalog.secrets.reference import SecretRef
from catalog.secrets.store import read_secret
from common.http.webhook_signing import SecretUnreadable
from portal.configuration.export import export_configuration
from tests import factories
from tests.catalog.secrets.helpers import find_tables_containing
from tests.support.api_clients import create_api_client

pytestmark = pytest.mark.core

API = "/api/v1/projects/payments/secrets/"
PAGE = "/projects/payments/secrets/"
VALUE = "plugh-0123456789"
HOST = "api.github.com"


def store(world, name="github", value=VALUE, hosts=(HOST,)):
    return set_secret(world.project, name=name, value=value, hosts=hosts, by=world.oskar)[0]


def read(project, name="github", host=HOST, source=SecretSource.NOTIFICATIONS):
    return read_secret(SecretRef(source, name, project.pk, f"https://{host}/"))


def test_api_adds_rotates_and_deletes_without_revealing_the_value(world, caplog):
    caplog.set_level(logging.DEBUG)
    api = create_api_client(world.oskar)
    body = {"name": "github", "value": VALUE, "hosts": ["API.github.com"]}
    added = api.post(API, body, headers={"Idempotency-Key": "one"})
    assert (added.status_code, added.json()["hosts"]) == (201, [HOST])
    assert read(world.project) == VALUE

    rotated = api.post(API, {"name": "github", "value": f"{VALUE}-2"})
    assert (rotated.status_code, rotated.json()["version"]) == (200, 2)
    assert read(world.project) == f"{VALUE}-2"
    listed = api.get(API)
    assert [row["name"] for row in listed.json()["results"]] == ["github"]
    exported = export_configuration(world.oskar, "payments")
    assert yaml.safe_load(exported)["projects"][0]["secrets"] == [
        {"name": "github", "hosts": [HOST]}
    ]
    assert VALUE not in f"{added.text}{rotated.text}{listed.text}{exported}{caplog.text}"
    assert find_tables_containing(VALUE) == []
    assert "secrets_storedsecret" in find_tables_containing(HOST)

    assert api.delete(f"{API}github/").status_code == 204
    assert api.delete(f"{API}github/").status_code == 404
    assert api.get(API).json()["results"] == []
    events = Event.objects.filter(type__startswith="secrets.", project="payments").order_by("pk")
    assert [event.type for event in events][-3:] == [
        "secrets.created",
        "secrets.rotated",
        "secrets.deleted",
    ]


@pytest.mark.parametrize(
    ("changes", "field"),
    [
        ({"name": "../token"}, "name"),
        ({"value": " "}, "value"),
        ({"value": f"{VALUE}\x07"}, "value"),
        ({"value": VALUE * 2000}, "value"),
        ({"hosts": ["https://api.github.com/"]}, "hosts"),
        ({"hosts": ["*.github.com"]}, "hosts"),
        ({"hosts": HOST}, "hosts"),
    ],
)
def test_invalid_input_names_the_field_but_not_the_value(world, changes, field):
    response = create_api_client(world.oskar).post(
        API, {"name": "github", "value": VALUE} | changes
    )
    assert list(response.json()["errors"]) == [field]
    assert VALUE not in response.text


def test_hosts_cannot_change_without_the_value(world):
    store(world)
    body = {"name": "github", "hosts": ["other.example.com"]}
    assert list(create_api_client(world.oskar).post(API, body).json()["errors"]) == ["value"]
    with pytest.raises(SecretUnreadable, match=r"not allowed for other\.example\.com"):
        read(world.project, host="other.example.com")


def test_secret_without_hosts_is_never_sent(world):
    store(world, hosts=[])
    with pytest.raises(SecretUnreadable, match="its hosts: none"):
        read(world.project)


def test_projects_have_separate_secrets_of_the_same_name(world, lending, lena):
    mine = store(world)
    with pytest.raises(SecretUnreadable):
        read(lending)
    theirs, _ = set_secret(lending, name="github", value="theirs", hosts=[HOST], by=lena)
    assert (read(world.project), read(lending)) == (VALUE, "theirs")
    assert create_api_client(lena).get(API).status_code == 404

    set_secret(lending, name="github", value="again", by=lena)
    StoredSecret.objects.filter(pk=theirs.pk).update(ciphertext=mine.ciphertext)
    with pytest.raises(SecretUnreadable, match="Cannot decrypt"):
        read(lending)


def test_only_project_administrators_write(world):
    store(world)
    developer = factories.person("tom")
    with pytest.raises(NotPermitted):
        set_secret(world.project, name="github", value="x", by=developer)
    with pytest.raises(NotPermitted):
        delete_secret(world.project, "github", by=developer)


def test_stored_secret_replaces_a_bound_file_until_it_is_deleted(world, secrets):
    assert read(world.project, "token") == "s3cret-value"
    store(world, "token")
    assert read(world.project, "token") == VALUE
    delete_secret(world.project, "token", by=world.oskar)
    assert read(world.project, "token") == "s3cret-value"


def test_deleted_secret_does_not_claim_a_file_of_the_same_name(world, secrets):
    store(world, "token")
    delete_secret(world.project, "token", by=world.oskar)
    with pytest.raises(SecretUnreadable, match="was deleted"):
        read(world.project, "token")
    assert not SecretBinding.objects.filter(name="token").exists()


def test_cluster_credentials_are_never_stored_secrets(world, secrets):
    store(world, "token")
    assert read(world.project, "token", source=SecretSource.KUBERNETES) == "s3cret-value"


def test_pages_add_rotate_and_delete_without_showing_the_value(world, client):
    client.force_login(world.oskar)
    form = {"name": "github", "value": f"{VALUE}\r\nline", "hosts": f"{HOST}, ghe.example.com"}
    invalid = client.post(PAGE, form | {"hosts": "a/b"})
    added = client.post(PAGE, form, follow=True)
    assert read(world.project) == f"{VALUE}\nline"
    repeated = client.post(PAGE, form)
    assert "without scheme, port or path" in invalid.text
    assert "already exists" in repeated.text
    rotation = client.get(f"{PAGE}github/rotate/")
    assert f'value="{HOST}, ghe.example.com"' in rotation.text
    assert VALUE not in invalid.text + added.text + repeated.text + rotation.text

    client.post(f"{PAGE}github/rotate/", {"value": "new", "hosts": HOST})
    assert read(world.project) == "new"
    assert "No secrets yet" in client.post(f"{PAGE}github/delete/", follow=True).text

    store(world)
    client.force_login(factories.person("tom"))
    assert "Add secret" not in client.get(PAGE).text
    assert client.get(f"{PAGE}github/rotate/").status_code == 403
    assert client.post(PAGE, form).status_code == 403


def test_page_query_count_is_constant(world, client):
    client.force_login(world.oskar)
    counts = []
    for names in (["one"], ["two", "three"]):
        for name in names:
            store(world, name)
        client.get(PAGE)
        with CaptureQueriesContext(connection) as queries:
            client.get(PAGE)
        counts.append(len(queries))
    assert counts[0] == counts[1]


def test_configuration_plan_reports_missing_and_different_secrets(world):
    store(world)
    api = create_api_client(world.oskar)
    exported = export_configuration(world.oskar, "payments")

    def plan(content):
        return api.post("/api/v1/config/plan/", {"files": [{"name": "a.yaml", "content": content}]})

    assert plan(exported).json()["warnings"] == []
    assert "has other hosts" in plan(exported.replace(HOST, "ghe.example.com")).text
    assert "gitlab does not exist" in plan(exported.replace("name: github", "name: gitlab")).text


def test_empty_value_is_rejected_by_the_action(world):
    with pytest.raises(InvalidInput, match="Enter a value"):
        store(world, value="\n")
