"""A secret reaches only the projects and hosts it is bound to."""

from importlib import import_module

import pytest
from django.apps import apps
from django.db import transaction

from assurance.destinations.actions.create import create_destination
from audit.models import Event
from audit.streaming.spec import DestinationSpec
from catalog.errors import InvalidInput
from catalog.secrets.actions import create_secret_binding, revoke_secret_binding
from catalog.secrets.models import SecretBinding, SecretSource
from catalog.secrets.reference import SecretRef, find_secret_owner
from catalog.secrets.store import read_secret
from common.http.webhook_signing import SecretUnreadable
from deployments.actions.create_cluster import create_cluster
from deployments.actions.set_target import TargetSpec, set_target
from deployments.executors.kubernetes.clusters import get_cluster_client
from deployments.executors.port import DefiniteNo
from deployments.executors.secrets import filter_by_credentials
from deployments.executors.webhook.delivery import get_signing_key
from integrations.ci_gates.actions.connect import connect_ci_system
from integrations.ci_gates.errors import WebhookRejected
from integrations.ci_gates.secrets import load_credentials
from integrations.ci_gates.webhook_verification import compute_signature
from integrations.git_providers.actions.add_repository import add_repository
from integrations.git_providers.sync import build_repository_client
from integrations.notifications.actions.queue_test_message import queue_test_message
from integrations.notifications.actions.subscribe import subscribe
from integrations.notifications.actions.update_subscription import update_subscription
from integrations.notifications.models import Subscription
from integrations.notifications.registry import get_channels
from integrations.outbound.client import TransientError
from models_registry.actions.change_registry import change_registry
from models_registry.actions.create_registry import RegistrySpec, create_registry
from models_registry.actions.set_trigger import (
    TriggerSpec,
    create_trigger,
    update_retraining_trigger,
)
from models_registry.clients.base import RegistryRejected
from models_registry.workers.registry_sync import connect as connect_registry
from tests import factories
from tests.integrations.notifications.helpers import send_due
from tests.support.api_clients import create_api_client

pytestmark = pytest.mark.usefixtures("secrets")

GITHUB = "https://api.github.com/repos/acme/payments"
OTHER = "https://other.example.com/repos/acme/lending"
CHANNELS = [name for name, channel in get_channels().items() if "secret" in channel.required_fields]


def add_subscription(project, by, secret="token", address=GITHUB, channel="github"):
    takes_address = "address" in (
        *get_channels()[channel].required_fields,
        *get_channels()[channel].optional_fields,
    )
    return subscribe(
        channel=channel,
        address=address if takes_address else "",
        secret=secret,
        events=["deployed"],
        project=project,
        by=by,
    )


def revoke_all():
    for binding in SecretBinding.objects.active():
        revoke_secret_binding(binding.pk, by=factories.admin())


def test_another_projects_token_is_not_sent_to_the_admins_own_url(world, lena, server):
    add_subscription(world.project, world.oskar)
    body = {
        "channel": "github",
        "address": f"{server.url}/repos/a/b",
        "secret": "token",
        "events": ["deployed"],
        "project": "lending",
    }
    response = create_api_client(lena).post("/api/v1/subscriptions/", body)
    assert response.json()["code"] == "invalid"
    assert "not bound to this project" in response.json()["detail"]
    assert b"payments" not in response.content
    assert Subscription.objects.count() == 1


@pytest.mark.parametrize("channel", CHANNELS)
def test_every_channel_checks_the_binding_when_configured(world, lending, lena, channel):
    add_subscription(world.project, world.oskar)
    with pytest.raises(InvalidInput, match="not bound to this project"):
        add_subscription(lending, lena, channel=channel)


@pytest.mark.parametrize("channel", CHANNELS)
def test_every_channel_checks_the_binding_when_sending(world, secrets, server, channel):
    (secrets / "token").write_text(server.url)
    subscription = add_subscription(
        world.project, world.oskar, channel=channel, address=f"{server.url}/repos/a/b"
    )
    queue_test_message(subscription.pk, by=world.oskar)
    send_due()
    assert len(server.calls) == 1
    revoke_all()
    subscription = Subscription.objects.filter(pk=subscription.pk)
    subscription.update(ended_at=None)  # Slack reads the server's 404 as a deleted channel
    queue_test_message(subscription.get().pk, by=world.oskar)
    send_due()
    assert len(server.calls) == 1
    assert "revoked binding" in subscription.get().trouble


@pytest.mark.parametrize(
    "configure",
    [
        lambda project, by: add_repository(
            project, address="https://github.com/acme/payments", secret="token", by=by
        ),
        lambda project, by: connect_ci_system(
            project, system="pipeline", url=OTHER, credentials="token", by=by
        ),
        lambda project, by: connect_ci_system(
            project, system="terraform", url=OTHER, environment="staging", secret="token", by=by
        ),
    ],
    ids=["repository", "gate credentials", "gate key"],
)
def test_other_features_reject_another_projects_secret(world, lending, lena, configure):
    add_subscription(world.project, world.oskar)
    with pytest.raises(InvalidInput, match="not bound to this project"):
        configure(lending, lena)


def test_a_project_admin_cannot_redirect_their_own_secret(world):
    subscription = add_subscription(world.project, world.oskar)
    with pytest.raises(InvalidInput, match=r"not bound to other\.example\.com"):
        update_subscription(subscription.pk, {"address": OTHER}, by=world.oskar)
    update_subscription(subscription.pk, {"address": f"{GITHUB}-2"}, by=world.oskar)


def test_registry_and_trigger_tokens_cannot_be_redirected(world):
    by, secret = world.oskar, "payments.token"
    spec = RegistrySpec(tracking_url="https://mlflow.example.com", credentials=secret)
    registry = create_registry(world.project, "mlflow", spec, by=by)
    with pytest.raises(InvalidInput, match="not bound to other"):
        change_registry(registry, RegistrySpec(tracking_url=OTHER, credentials=secret), by=by)
    job = {"address": "https://other.example.com/job/train", "secret": secret}
    trigger = create_trigger(world.project, None, TriggerSpec(kind="webhook", **job), by=by)
    with pytest.raises(InvalidInput, match="not bound to other"):
        update_retraining_trigger(trigger, TriggerSpec(kind="jenkins", **job), by=by)


def test_a_chat_url_cannot_be_reused_as_a_token(world):
    add_subscription(world.project, world.oskar, channel="slack")
    with pytest.raises(InvalidInput, match="not bound to other"):
        add_subscription(world.project, world.oskar, address=OTHER)


def test_same_name_in_two_directories_is_bound_separately(world, settings, tmp_path):
    settings.GATE_SECRETS_DIR = str(tmp_path / "gates")
    connect_ci_system(
        world.project,
        system="terraform",
        url=OTHER,
        environment="staging",
        secret="token",
        by=world.oskar,
    )
    add_subscription(world.project, world.oskar)
    assert SecretBinding.objects.count() == 2


def test_first_use_is_audited(world):
    add_subscription(world.project, world.oskar)
    add_subscription(world.project, world.oskar)
    event = Event.objects.get(type="secrets.bound")
    assert (event.project, event.actor) == ("payments", world.oskar.pseudonym)
    assert event.facts["data"]["destination"] == "api.github.com"
    assert event.facts["data"]["first_use"] is True


def test_first_use_can_be_restricted_to_administrators(world, settings):
    settings.SECRETS_FIRST_USE = "administrators"
    with pytest.raises(InvalidInput, match="SECRETS_FIRST_USE"):
        add_subscription(world.project, world.oskar)
    add_subscription(world.project, world.oskar, secret="payments.token")
    add_subscription(world.project, factories.admin())
    add_subscription(world.project, world.oskar)


def test_a_prefixed_file_binds_only_to_its_project(world, lending, lena):
    for by in (lena, factories.admin()):
        with pytest.raises(InvalidInput, match="reserved"):
            add_subscription(lending, by, secret="payments.token")
    with pytest.raises(InvalidInput, match="reserved"):
        create_secret_binding(
            name="payments.token", source="notifications", all_projects=True, by=factories.admin()
        )


def test_the_longest_slug_owns_a_prefixed_file(world):
    factories.project("pay", environments=[])
    factories.project("pay-eu", environments=[])
    owners = {
        "pay": "pay",
        "pay.token": "pay",
        "pay-token": "pay",
        "pay.eu.token": "pay",
        "pay-eu.token": "pay-eu",
        "pay-eu_token": "pay-eu",
        "payments.token": "payments",
        "payroll.token": None,
    }
    assert {name: getattr(find_secret_owner(name), "slug", None) for name in owners} == owners


def test_a_new_project_does_not_take_over_a_file_named_like_it(world):
    add_subscription(world.project, world.oskar)
    project = factories.project("token", environments=[])
    with pytest.raises(InvalidInput, match="not bound to this project"):
        add_subscription(project, factories.member("lena", project, "project-admin"))


def test_a_revoked_secret_does_not_become_unused(world, lending, lena):
    add_subscription(world.project, world.oskar)
    revoke_all()
    for project, by in ((world.project, world.oskar), (lending, lena)):
        with pytest.raises(InvalidInput):
            add_subscription(project, by)


def test_secrets_of_the_audit_stream_are_not_available_to_projects(world):
    spec = DestinationSpec(name="siem", kind="webhook", url=OTHER, signing_secret="token")
    create_destination(spec, by=factories.admin())
    with pytest.raises(InvalidInput, match="not bound to this project"):
        add_subscription(world.project, world.oskar)


def test_a_reference_stored_without_a_binding_follows_the_first_use_rules(world, lending):
    source = SecretSource.NOTIFICATIONS
    assert read_secret(SecretRef(source, "token", world.project.pk, GITHUB)) == "s3cret-value"
    with pytest.raises(SecretUnreadable, match="not bound to this project"):
        read_secret(SecretRef(source, "token", lending.pk, GITHUB))


@pytest.fixture
def features(world):
    """Create a secret reference in every feature that uses secrets."""
    project, by = world.project, factories.admin()
    add_subscription(project, by, channel="pagerduty", address="")
    add_subscription(None, by, channel="slack", secret="chat")
    create_cluster("east", server="https://east.example.com:6443", credentials="east", by=by)
    job = TriggerSpec(kind="jenkins", address="https://ci.example.com/job/t", secret="payments.ci")
    create_trigger(project, None, job, by=by)
    webhook = TargetSpec(executor="webhook", webhook_url=OTHER, webhook_secret="payments.token")
    registry = RegistrySpec(
        tracking_url=OTHER, credentials="payments.token", webhook_secret="payments"
    )
    return {
        "repository": add_repository(
            project, address="https://github.com/a/b", secret="token", by=by
        ),
        "gate": connect_ci_system(
            project,
            system="github",
            url=OTHER,
            account="1",
            secret="token",
            credentials="token",
            by=by,
        ),
        "target": set_target(world.staging, webhook, by=by),
        "registry": create_registry(project, "mlflow", registry, by=by),
    }


def test_every_feature_checks_the_binding_at_the_time_of_use(features):
    uses = [
        (TransientError, lambda: build_repository_client(features["repository"])),
        (TransientError, lambda: load_credentials(features["gate"])),
        (WebhookRejected, lambda: compute_signature(features["gate"], b"{}", "sha256")),
        (DefiniteNo, lambda: get_signing_key(features["target"])),
        (RegistryRejected, lambda: connect_registry(features["registry"])),
    ]
    assert all(use() for _, use in uses)
    revoke_all()
    for error, use in uses:
        with pytest.raises(error):
            use()


def test_the_upgrade_derives_the_same_bindings_as_the_features(features):
    migration = import_module("catalog.secrets.migrations.0002_bind_existing_references")
    columns = ("name", "source", "project", "all_projects", "host")
    expected = set(SecretBinding.objects.values_list(*columns))
    with transaction.atomic():
        SecretBinding.objects.all().delete()
        migration.bind_references(apps, None)
        assert set(SecretBinding.objects.values_list(*columns)) == expected
        transaction.set_rollback(True)
    assert len(expected) == 10


def test_cluster_credentials_are_shared_until_an_administrator_narrows_them(world, lending, lena):
    admin = factories.admin()
    cluster = create_cluster(
        "east", server="https://east.example.com", credentials="token", by=admin
    )

    def select(environment, namespace, by):
        spec = TargetSpec(executor="kubernetes", cluster=cluster, namespace=namespace)
        return set_target(environment, spec, by=by)

    theirs = select(lending.environments.first(), "lending", lena)
    revoke_all()
    create_secret_binding(
        name="token", source="kubernetes", project=world.project, host="east.example.com", by=admin
    )
    ours = select(world.staging, "payments", world.oskar)
    assert filter_by_credentials([ours, theirs]) == [ours]
    with pytest.raises(DefiniteNo, match="revoked binding"):
        get_cluster_client(theirs)
    with pytest.raises(InvalidInput, match="revoked binding"):
        select(lending.environments.last(), "lending", lena)


def test_administrators_manage_bindings_through_the_api(world, lending, lena):
    add_subscription(world.project, world.oskar)
    admin, url = create_api_client(factories.admin()), "/api/v1/secret-bindings/"
    body = {
        "name": "token",
        "directory": "notifications",
        "project": "lending",
        "host": "API.github.com",
    }
    assert create_api_client(lena).post(url, body).status_code == 403
    assert create_api_client(lena).get(url).status_code == 403
    assert admin.post(url, {**body, "host": "https://x/"}).json()["code"] == "invalid"
    binding = admin.post(url, body).json()
    assert admin.post(url, body).status_code == 409
    add_subscription(lending, lena)
    revoke = f"{url}{binding['id']}/revoke/"
    assert create_api_client(lena).post(revoke).status_code == 403
    assert admin.post(revoke).json()["revoked_at"]
    assert admin.post(revoke).status_code == 409
    assert [row["project"] for row in admin.get(f"{url}?active=true").json()["results"]] == [
        "payments"
    ]


def test_the_status_page_lists_shared_secrets(world, lending, client):
    add_subscription(world.project, world.oskar)
    client.force_login(factories.admin())
    assert "No secret is shared" in client.get("/system/").text
    form = {
        "name": "token",
        "source": "notifications",
        "project": lending.pk,
        "host": "api.github.com",
    }
    assert client.post("/secrets/bind/", form).status_code == 302
    shared = "Shared by project lending (api.github.com), project payments (api.github.com)."
    assert shared in client.get("/system/").text
    assert "s3cret-value" not in client.get("/secrets/").text
    client.post(f"/secrets/{SecretBinding.objects.get(project=lending).pk}/revoke/")
    assert "No secret is shared" in client.get("/system/").text
    client.force_login(world.oskar)
    assert client.get("/secrets/").status_code == 403
    assert client.post("/secrets/bind/", form).status_code == 403
