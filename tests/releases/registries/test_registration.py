"""Configuring a registry, and registering by tag."""

import pytest
from django.test import Client

from audit.models import Event
from catalog.actions.register_by_tag import register_by_tag
from catalog.artifacts.charts import fetch_chart
from catalog.errors import InvalidInput
from catalog.models import Environment
from catalog.secrets.actions import set_secret
from releases.actions.set_oci_registry import set_oci_registry
from tests import factories
from tests.releases.registries.secured_registry import (
    PASSWORD,
    download_authorizations,
    get_secured_registry,
)
from tests.support.api_clients import create_api_client
from tests.support.oci_registry import get_registry, package_chart, requires_registry, unique_path

pytestmark = requires_registry
REGISTRIES = "/api/v1/projects/payments/oci-registries/"


def register(uri, project="payments", **fields):
    body = {"artifact": "api", "kind": "image", "version": "1.4", "uri": uri, **fields}
    client = create_api_client(factories.admin())
    return client.post(f"/api/v1/projects/{project}/artifact-versions/", body, format="json")


def sign_in(scenario, url, password=PASSWORD, hosts=("127.0.0.1", "localhost")):
    set_secret(scenario.project, name="pull", value=password, hosts=hosts, by=scenario.oskar)
    set_oci_registry(scenario.project, url=url, username="robot", secret="pull", by=scenario.oskar)


def test_a_tag_is_resolved_once(registry):
    path = unique_path()
    image = registry.push_image(path, "1.4", platforms=["linux/amd64", "linux/arm64"])

    created = register(f"{image.uri}:1.4")

    assert (created.status_code, created.json()["digest"]) == (201, image.digest)
    assert created.json()["platform_digests"] == {d: name for name, d in image.platforms.items()}
    assert register(f"{image.uri}:1.4").status_code == 200
    registry.push_image(path, "1.4")
    moved = register(f"{image.uri}:1.4")
    assert (moved.status_code, moved.json()["registered_digest"]) == (409, image.digest)
    assert "points to other content now" in moved.json()["detail"]


def test_a_docker_manifest_list_keeps_its_digest(registry):
    path, docker = unique_path(), "application/vnd.docker.distribution.manifest"
    config = registry.push_blob(path, b"{}", "application/vnd.docker.container.image.v1+json")
    one = registry.push_manifest(
        path, "", {"mediaType": f"{docker}.v2+json", "config": config, "layers": []}
    )
    entries = [one | {"platform": {"os": "linux", "architecture": "amd64"}}]
    index = registry.push_manifest(
        path, "1.4", {"mediaType": f"{docker}.list.v2+json", "manifests": entries}
    )

    assert register(f"{registry.host}/{path}:1.4").json()["digest"] == index["digest"]


@pytest.mark.parametrize(
    ("name", "message"),
    [("app:gone", "does not exist"), ("app", "has no tag"), ("App:1", "not a registry reference")],
)
def test_a_bad_reference_is_explained(registry, name, message):
    assert message in register(f"{registry.host}/{name}").json()["errors"]["uri"][0]


def test_another_project_cannot_use_the_registry(registry):
    factories.project("lending")
    image = registry.push_image(unique_path(), "1.4")

    response = register(f"{image.uri}:1.4", project="lending")

    assert "is not a registry of this project" in response.json()["detail"]


def test_credentials_reach_the_token_service_but_not_the_download_host(scenario):
    secured, path, archive = get_secured_registry(), unique_path(), package_chart("app", {})
    get_registry().push_chart(path, archive)
    sign_in(scenario, secured.url)

    version, _ = register_by_tag(
        scenario.project,
        artifact="chart",
        kind="chart",
        version="1",
        uri=f"{secured.host}/{path}:1.0.0",
        by=factories.admin(),
    )

    assert fetch_chart(version) == archive
    assert set(download_authorizations) == {None}
    assert PASSWORD not in str(list(Event.objects.values_list("facts", flat=True)))


def test_authentication_failures_name_the_fix(scenario, settings):
    secured = get_secured_registry()

    def error():
        return register(f"{secured.host}/app:1").json()["detail"]

    set_oci_registry(scenario.project, url=secured.url, by=scenario.oskar)
    assert "(HTTP 401). Add credentials" in error()
    sign_in(scenario, secured.url, password="wrong")
    assert "(HTTP 401). Check the username and secret" in error()
    sign_in(scenario, secured.url, hosts=["127.0.0.1"])
    assert "The secret pull is not allowed for localhost" in error()
    sign_in(scenario, secured.url)
    settings.OUTGOING_ALLOWED_HOSTS = ["127.0.0.1"]
    assert "for localhost, an operator must add it to OUTGOING_ALLOWED_HOSTS" in error()


@pytest.mark.parametrize(
    ("answer", "status", "message"),
    [
        ((429, {}, {"retry-after": "90"}), 503, "(HTTP 429). Try again in 90 seconds."),
        ((502, {}), 503, "returned HTTP 502"),
        ((307, {}, {"location": "/v2/app/manifests/1"}), 400, "redirected more than 5 times"),
        ((307, {}, {"location": "http://["}), 400, "invalid URL"),
        ((401, {}, {"www-authenticate": 'Basic realm="x"'}), 400, "Check the username and secret"),
        ((200, []), 400, "is not a JSON object"),
        ((200, {"schemaVersion": 1}), 400, "not an OCI or Docker schema 2 manifest"),
        ((200, {"schemaVersion": 2, "manifests": [{"digest": "../x"}]}), 400, "malformed manifest"),
    ],
    ids=["429", "502", "loop", "location", "basic", "list", "schema 1", "digest"],
)
def test_registry_failures_are_explained(scenario, failing, answer, status, message):
    failing.answers["GET /v2/app/manifests/1"] = answer
    sign_in(scenario, failing.url)

    response = register(f"{failing.url.removeprefix('http://')}/app:1")

    assert (response.status_code, message in response.json()["detail"]) == (status, True)


@pytest.mark.parametrize(
    ("fields", "message"),
    [
        ({"url": "localhost/team"}, "without a path"),
        ({"url": "https://robot:pw@localhost"}, "without a path or password"),
        ({"url": "localhost:99999"}, "Enter a valid URL"),
        ({"url": "localhost", "username": "robot"}, "both a username and a secret"),
        ({"url": "localhost", "username": "robot", "secret": "other"}, "no secret with this name"),
        ({"url": "localhost", "username": "robot", "secret": "pull"}, "not allowed for localhost"),
    ],
)
def test_invalid_settings_are_rejected(scenario, fields, message):
    set_secret(scenario.project, name="pull", value="x", hosts=["127.0.0.1"], by=scenario.oskar)

    with pytest.raises(InvalidInput, match=message):
        set_oci_registry(scenario.project, **fields, by=scenario.oskar)


def test_registries_are_managed_on_the_page_and_in_the_api(scenario):
    api, browser, page = (
        create_api_client(scenario.oskar),
        Client(),
        "/projects/payments/oci-registries/",
    )
    browser.force_login(scenario.oskar, backend="django.contrib.auth.backends.ModelBackend")

    assert "No image checked yet" in browser.post(page, {"url": "LocalHost/"}, follow=True).text
    updated = api.post(REGISTRIES, {"url": "oci://localhost:443"}, format="json")
    assert (updated.status_code, updated.json()["url"]) == (200, "https://localhost")
    pk = updated.json()["id"]
    Environment.objects.filter(pk=scenario.production.pk).update(protected=True)
    assert api.delete(f"{REGISTRIES}{pk}/").status_code == 202
    assert len(api.get(REGISTRIES).json()["results"]) == 1
    Environment.objects.update(protected=False)
    assert "No registries yet" in browser.post(f"{page}{pk}/remove/", follow=True).text
