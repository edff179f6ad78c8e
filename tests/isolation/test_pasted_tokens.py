"""A token in a field for a secret's name reaches no page, response, event or log."""

import json
import logging
from importlib import import_module
from pathlib import Path
from types import SimpleNamespace

import pytest
from django.apps import apps
from django.core import mail
from django.db import transaction

from audit.models import Event
from audit.recording.record import record
from catalog.actions.decide_config_change import approve_config_change
from catalog.models import ConfigChange
from catalog.protection.diff import build_diff
from catalog.secrets.audit_events import SecretEvent
from catalog.secrets.encryption import decrypt_secret
from catalog.secrets.exposed.actions import report_exposed_secrets
from catalog.secrets.exposed.masking import exposed_names
from catalog.secrets.exposed.search import save_exposed_names
from catalog.secrets.models import ExposedSecret, SecretBinding, StoredSecret
from common.secret_names import is_secret_field
from deployments.executors.webhook.delivery import get_signing_key
from deployments.models import Target
from integrations.ci_gates.actions.connect import connect_ci_system
from integrations.git_providers.actions.add_repository import add_repository
from integrations.git_providers.models import Repository
from integrations.git_providers.sync import sync_repository
from portal.runtime.logging import remove_secrets
from tests import factories
from tests.catalog.protection.helpers import proposed
from tests.catalog.secrets.helpers import find_tables_containing
from tests.integrations.notifications.helpers import queue_all, send_due
from tests.isolation.crawler import PARAMETER, Visitor, all_routes
from tests.isolation.test_hidden_project import ROUTES_NOT_VISITED
from tests.support.api_clients import create_api_client

pytestmark = pytest.mark.usefixtures("secrets")

TOKEN = "5f0c1d9e7b3a48c2a6e1f4d8b7c90a3e2d51b6f4"
HOST = "ci.example.com"
URL = f"https://{HOST}/acme/payments"
PROJECT = "projects/payments"
TARGET = f"{PROJECT}/environments/staging/target/"
FILE = "payments.token"

REPOSITORY = {"address": URL, "forge": "gitea"}
OCI_REGISTRY = {"url": HOST, "username": "robot"}
REGISTRY = {"name": "main", "tracking_url": URL, "name_pattern": "*"}
TRIGGER = {"kind": "webhook", "address": URL}
TERRAFORM = {"system": "terraform", "url": URL, "environment": "staging"}
PIPELINE = {"system": "pipeline", "url": URL}
WEBHOOK = {"executor": "webhook", "webhook_url": URL}
GITOPS = {
    "executor": "gitops",
    "repository_url": URL,
    "manifest_format": "kustomize",
    "manifest_path": "a",
}
LAMBDA = {
    "executor": "lambda", "aws_account": "123456789012", "aws_region": "eu-west-1", "aws_url": URL,
    "functions": {"api": "pay:live"},
}  # fmt: skip
SUBSCRIPTION = {"address": URL, "events": ["deployed"], "pace": "at_once"}
SIEM = {"name": "siem", "url": URL, "signing_secret": "siem"}
SYSLOG = {"name": "syslog", "host": HOST, "port": 6514, "certificate_file": "client.pem"}
CHECK = {"kind": "http", "address": URL, "secret": TOKEN}

FORMS = [
    (f"{PROJECT}/repositories/", "secret", REPOSITORY),
    (f"{PROJECT}/oci-registries/", "secret", OCI_REGISTRY),
    (f"{PROJECT}/gates/", "secret", TERRAFORM),
    (f"{PROJECT}/gates/", "credentials", PIPELINE),
    (f"{PROJECT}/new-model-registry/", "credentials", REGISTRY),
    (f"{PROJECT}/new-model-registry/", "webhook_secret", REGISTRY | {"name": "other"}),
    (
        f"{PROJECT}/retraining-trigger/",
        "secret",
        TRIGGER | {"cooldown_hours": 1, "timeout_hours": 1},
    ),
    (TARGET, "git_secret", GITOPS),
    (TARGET, "aws_secret", LAMBDA | {"functions": json.dumps(LAMBDA["functions"])}),
    (TARGET, "webhook_secret", WEBHOOK),
    ("account/notifications/new/webhook/", "secret", SUBSCRIPTION),
]
"""Forms that store a value."""
NAME_FORMS = [
    (f"{PROJECT}/secrets/", "name", {"value": "github"}),
    ("secrets/bind/", "name", {"source": "gates"}),
    ("clusters/", "credentials", {"name": "west"}),
    ("audit/destinations/new/webhook/", "signing_secret authorization_secret", SIEM),
    ("audit/destinations/new/syslog/", "ca_file certificate_file key_file", SYSLOG),
]
"""Forms that cannot."""
API = [
    (f"{PROJECT}/repositories/", "secret", REPOSITORY),
    (f"{PROJECT}/oci-registries/", "secret", OCI_REGISTRY),
    (f"{PROJECT}/gates/", "secret", TERRAFORM),
    (f"{PROJECT}/gates/", "credentials", PIPELINE),
    (f"{PROJECT}/secrets/", "name", {"value": "github"}),
    ("secret-bindings/", "name", {"directory": "gates"}),
    (TARGET, "git_secret", GITOPS),
    (TARGET, "aws_secret", LAMBDA),
    (TARGET, "webhook_secret", WEBHOOK),
    (f"{PROJECT}/model-registries/", "credentials webhook_secret", REGISTRY | {"name": "api"}),
    (f"{PROJECT}/retraining-triggers/", "secret", TRIGGER | {"secret": FILE}),
    ("clusters/", "credentials", {"name": "east"}),
    ("subscriptions/", "secret", SUBSCRIPTION | {"channel": "webhook", "secret": "hook"}),
    ("audit/destinations/", "signing_secret authorization_secret", SIEM | {"kind": "webhook"}),
    ("audit/destinations/", "ca_file certificate_file key_file", SYSLOG | {"kind": "syslog"}),
]
UPDATES = {
    f"{PROJECT}/model-registries/": "model-registries/{id}/",
    f"{PROJECT}/retraining-triggers/": "retraining-triggers/{id}/",
    "clusters/": "clusters/{name}/",
    "subscriptions/": "subscriptions/{id}/",
    "audit/destinations/": "audit/destinations/{id}/",
}
TAKE_VALUES = ("github-app/", "identity-providers/")


def find_pages_containing(text, user):
    """Visit every route of the organization, the project and its first objects."""
    values = {"slug": ["payments"], "environments/name": ["staging"], "pk": [1]}
    values["events/pk"] = [Event.objects.latest("pk").pk]
    values["config-changes/pk"] = list(ConfigChange.objects.values_list("pk", flat=True))
    urls = [
        url
        for route in all_routes()
        if "get" in route.methods and route.pattern not in ROUTES_NOT_VISITED
        if all(
            name in values or f"{segment}/{name}" in values
            for segment, name in PARAMETER.findall(route.pattern)
        )
        for url in route.urls(values)
    ]
    visitor = Visitor(user)
    return [url for url in urls if text in visitor.request("get", url)[1]]


def test_every_api_field_for_a_secret_name_is_covered():
    schema = json.loads((Path(__file__).parents[2] / "docs/openapi.json").read_text())
    covered = {
        (f"/api/v1/{path}".replace("payments", "{slug}").replace("staging", "{name}"), field)
        for url, fields, _ in API
        for path in (url, UPDATES.get(url))
        for field in fields.split()
    }
    for path, operations in schema["paths"].items():
        for operation in operations.values():
            body = operation.get("requestBody", {}).get("content", {}).get("application/json", {})
            name = body.get("schema", {}).get("$ref", "").rpartition("/")[2]
            fields = schema["components"]["schemas"].get(name, {}).get("properties", ())
            if not any(part in path for part in TAKE_VALUES):
                assert {(path, field) for field in filter(is_secret_field, fields)} <= covered


def submit_to_api(client):
    def check(response, field):
        assert (response.status_code, list(response.json().get("errors", ()))) == (400, [field]), (
            response.text
        )
        assert TOKEN not in response.text

    for url, fields, body in API:
        send = client.put if url == TARGET else client.post
        for field in fields.split():
            check(send(f"/api/v1/{url}", body | {field: TOKEN}), field)
        if url in UPDATES:
            created = send(f"/api/v1/{url}", body).json()
            for field in fields.split():
                check(
                    client.patch(f"/api/v1/{UPDATES[url]}".format(**created), {field: TOKEN}), field
                )
    target = {"executor": "kubernetes", "cluster": "east", "namespace": "pay", "checks": [CHECK]}
    check(client.put(f"/api/v1/{TARGET}", target), "checks")
    assert TOKEN not in client.delete(f"/api/v1/{PROJECT}/secrets/{TOKEN}/").text


def submit_in_configuration(client):
    targets = [WEBHOOK | {"webhook_secret": TOKEN}, {"executor": "pipeline", "checks": [CHECK]}]
    settings = [
        {"secrets": [{"name": TOKEN}]},
        {"oci_registries": [OCI_REGISTRY | {"secret": TOKEN}]},
        {"model_registries": [REGISTRY | {"credentials": TOKEN}]},
        *({"environments": [{"name": "staging", "target": target}]} for target in targets),
    ]
    for document in (
        {"clusters": [{"name": "north", "credentials": TOKEN}]},
        *({"projects": [{"slug": "payments", **entry}]} for entry in settings),
    ):
        content = json.dumps({"schema": "gatehouse.config/v1", **document})
        response = client.post(
            "/api/v1/config/apply/", {"files": [{"name": "a.yaml", "content": content}]}
        )
        assert "contains a credential" in response.text
        assert TOKEN not in response.text


def submit_in_forms(client, project):
    for url, field, body in FORMS:
        page = client.post(f"/{url}", body | {field: TOKEN, "project": project.pk})
        assert page.status_code == 302, page.context["form"].errors
    defaults = {"format": "ocsf", "layout": "lines", "start": "now"}
    for url, fields, body in NAME_FORMS:
        for field in fields.split():
            page = client.post(f"/{url}", defaults | body | {field: TOKEN})
            assert "looks like a token" in page.text, (url, page.status_code)
            assert TOKEN not in page.text
    for checks in (json.dumps([CHECK]), json.dumps(CHECK)[:-1]):
        page = client.post(f"/{TARGET}", {"executor": "kubernetes", "checks": checks})
        assert (page.status_code, TOKEN in page.text) == (422, False)


@pytest.mark.slow
@pytest.mark.integration
def test_token_in_any_field_appears_nowhere(world, client, caplog):
    caplog.set_level(logging.INFO)
    admin = factories.admin()
    client.force_login(admin)
    submit_to_api(create_api_client(admin))
    submit_in_configuration(create_api_client(admin))
    submit_in_forms(client, world.project)
    assert StoredSecret.objects.count() == len(FORMS)
    assert find_tables_containing(TOKEN) == []
    assert find_pages_containing(TOKEN, admin) == []
    assert "/repositories/" in caplog.text
    assert TOKEN not in remove_secrets(None, "info", {"event": caplog.text})["event"]


@pytest.mark.parametrize(("url", "field", "body"), FORMS)
def test_only_an_administrator_stores_a_value_for_its_host(world, client, url, field, body):
    form = body | {f"{field}_value": " short password\r\n", "project": world.project.pk}
    client.force_login(factories.member("dana", world.project, "developer"))
    assert client.post(f"/{url}", form).status_code == 403
    assert not StoredSecret.objects.exists()

    client.force_login(world.oskar)
    page = client.post(f"/{url}", form)
    assert page.status_code == 302, page.context["form"].errors
    secret = StoredSecret.objects.get()
    assert decrypt_secret(secret.ciphertext, context=secret.encryption_context) == "short password"
    only_verifies = body == TERRAFORM or (field == "webhook_secret" and url != TARGET)
    assert secret.hosts == ([] if only_verifies else [HOST])
    assert Event.objects.get(stream=secret.audit_stream).type == SecretEvent.CREATED


def test_file_name_stays_a_name_and_is_offered_afterwards(world, lena, client):
    client.force_login(world.oskar)
    client.post(f"/{PROJECT}/repositories/", REPOSITORY | {"secret": "workers-only"})
    second = {"address": f"{URL}-2", "secret_value": "workers-only"}
    page = client.post(f"/{PROJECT}/repositories/", REPOSITORY | second, follow=True)
    assert [row.secret for row in Repository.objects.all()] == ["workers-only"] * 2
    assert '<option value="workers-only">' in page.text
    client.force_login(lena)
    assert "workers-only" not in client.get("/projects/lending/repositories/").text


def test_value_for_a_protected_target_waits_for_the_reviewer(cached_site, client):
    site = cached_site

    def paste(environment, value, **fields):
        url = f"/projects/{site.project.slug}/environments/{environment.name}/target/"
        return client.post(url, WEBHOOK | {"webhook_secret_value": value, **fields})

    def get_key():
        return get_signing_key(Target.objects.get(environment=site.production)).decode()

    client.force_login(site.admin)
    paste(site.production, "first")
    site.protect()
    paste(site.production, TOKEN, webhook_secret=StoredSecret.objects.get().name)
    assert (get_key(), find_tables_containing(TOKEN)) == ("first", [])
    approve_config_change(ConfigChange.objects.pending().get(), by=site.ada)
    assert get_key() == TOKEN

    paste(site.staging, TOKEN, webhook_url="https://other.example.com/")
    assert "signing secret" in str(ConfigChange.objects.pending().get().diff)


@pytest.fixture
def repository(world, server, monkeypatch):
    """A repository as 0.5.0 saved it when a token was pasted, after the migration."""
    address = f"{server.url}/acme/payments"
    repository = add_repository(world.project, address=address, forge="gitea", by=world.oskar)
    with transaction.atomic():
        binding = SecretBinding.objects.create(
            name=TOKEN, source="notifications", project=world.project, host="127.0.0.1"
        )
        Repository.objects.update(secret=TOKEN, trouble=f"Cannot read the secret {TOKEN}.")
        subject = SimpleNamespace(
            audit_stream=binding.audit_stream,
            audit_object=binding.audit_object | {"label": TOKEN},
            audit_project="payments",
        )
        record(SecretEvent.BOUND, subject=subject, by=world.oskar, scope="a", destination="b")
    save_exposed_names(apps)
    monkeypatch.setattr(exposed_names, "masks", {})
    exposed_names.reload()
    return repository


@pytest.mark.slow
@pytest.mark.integration
def test_stored_token_is_masked_except_in_raw_log_entries(repository, caplog):
    event = Event.objects.latest("pk").pk
    assert find_pages_containing(TOKEN, factories.admin()) == [
        f"/api/v1/audit/events/{event}/",
        f"/audit/events/{event}/entry/",
    ]
    sync_repository(repository.pk)
    assert "masked:b6f4" in caplog.text
    assert TOKEN not in caplog.text + Repository.objects.get().trouble


def test_administrators_are_notified_once(world, repository, lena, client):
    queue_all()
    report_exposed_secrets()
    report_exposed_secrets()
    queue_all()
    send_due()
    [message] = [
        message
        for message in mail.outbox
        if "Revoke" in message.subject and message.to == [world.oskar.email]
    ]
    assert TOKEN not in message.body
    resolve = f"/exposed-tokens/{ExposedSecret.objects.get().pk}/resolve/"
    for user in (lena, factories.member("dana", world.project, "developer")):
        client.force_login(user)
        assert "b6f4" not in client.get("/inbox/").text + client.get("/exposed-tokens/").text
        assert client.post(resolve).status_code == 404

    client.force_login(world.oskar)
    assert "Revoke the token ending in b6f4" in client.get("/inbox/").text
    client.post(resolve, follow=True)
    assert "b6f4" not in client.get("/inbox/").text
    assert "masked:b6f4" in client.get(f"/{PROJECT}/repositories/").text


def test_file_with_a_random_name_keeps_working(world, repository, secrets, server, client):
    (secrets / TOKEN).write_text("value")
    server.answers["GET /api/v1/repos/acme/payments"] = (200, {})
    sync_repository(repository.pk)
    assert Repository.objects.get().trouble == ""
    client.force_login(world.oskar)
    client.post(f"/exposed-tokens/{ExposedSecret.objects.get().pk}/resolve/?unmask")
    assert TOKEN in client.get(f"/{PROJECT}/repositories/").text


@pytest.mark.parametrize("after", [{"credentials": TOKEN}, {"checks": [CHECK]}])
def test_only_the_migration_reads_proposals(cached_site, after):
    site = cached_site
    site.protect()
    proposed(lambda: connect_ci_system(site.project, **PIPELINE, credentials="key", by=site.admin))
    ConfigChange.objects.pending().update(diff=build_diff({}, after))
    report_exposed_secrets()
    assert not ExposedSecret.objects.exists()
    import_module("catalog.secrets.migrations.0005_exposed_secrets").find_exposed_names(apps, None)
    assert ExposedSecret.objects.get(project=site.project).name == TOKEN
