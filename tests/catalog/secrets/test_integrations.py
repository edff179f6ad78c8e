"""Every integration accepts a stored secret, and protected environments need a second person."""

import hmac

import pytest

from catalog.actions.decide_config_change import approve_config_change
from catalog.errors import InvalidInput
from catalog.protection.errors import ConfigChangeOutdated
from catalog.secrets.actions import delete_secret, set_secret
from catalog.secrets.models import StoredSecret
from deployments.actions.set_target import TargetSpec, set_target
from deployments.executors.webhook.delivery import get_signing_key
from integrations.ci_gates.actions.connect import connect_ci_system
from integrations.ci_gates.secrets import load_credentials
from integrations.ci_gates.webhook_verification import compute_signature
from integrations.git_providers.actions.add_repository import add_repository
from integrations.git_providers.secrets import get_token_secret_ref
from integrations.notifications.actions.queue_test_message import queue_test_message
from integrations.notifications.models import Subscription
from integrations.outbound.client import load_secret
from models_registry.actions.create_registry import RegistrySpec, create_registry
from models_registry.actions.set_trigger import TriggerSpec, create_trigger
from models_registry.clients.secrets import get_trigger_secret_ref, load_registry_secret
from tests import factories
from tests.catalog.protection.helpers import approved, proposed
from tests.catalog.secrets.helpers import find_tables_containing
from tests.integrations.notifications.helpers import send_due
from tests.isolation.test_secrets import CHANNELS, add_subscription

URL = "https://ci.example.com/hook"
SLACK_FORM = "/account/notifications/new/slack/"
WEBHOOK = TargetSpec(executor="webhook", webhook_url=URL, webhook_secret="key")


def test_slack_connects_with_a_pasted_url(world, client, server):
    server.answers["POST /services/plugh"] = (200, "ok")
    client.force_login(world.oskar)
    form = {"secret_value": f"{server.url}/services/plugh", "events": ["deployed"]}
    form["pace"] = Subscription._meta.get_field("pace").default
    page = client.post(SLACK_FORM, form | {"project": world.project.pk}, follow=True)
    queue_test_message(Subscription.objects.get(channel="slack").pk, by=world.oskar)
    send_due()
    assert len(server.said("POST /services/plugh")) == 1
    assert "plugh" not in page.text
    assert find_tables_containing("plugh") == []
    assert "used by a subscription to Slack" in client.get("/projects/payments/secrets/").text


@pytest.mark.parametrize(
    ("changes", "message"),
    [
        ({"secret_value": "plugh"}, "Enter a URL"),
        ({"events": []}, "Paste it again"),
        ({"project": ""}, "Select the project that stores the secret"),
    ],
)
def test_invalid_slack_form_stores_and_shows_nothing(world, client, changes, message):
    client.force_login(factories.admin())
    form = {
        "secret_value": "https://chat.example.com/plugh",
        "events": ["deployed"],
        "pace": Subscription._meta.get_field("pace").default,
        "project": world.project.pk,
    }
    page = client.post(SLACK_FORM, form | changes).text
    assert message in page
    assert "plugh" not in page
    assert not StoredSecret.objects.exists()


@pytest.mark.parametrize("channel", CHANNELS)
def test_every_channel_sends_only_to_the_secrets_hosts(world, server, channel):
    def store(host):
        set_secret(world.project, name="token", value=server.url, hosts=[host], by=world.oskar)

    def subscribe():
        address = f"{server.url}/repos/a/b"
        return add_subscription(world.project, world.oskar, channel=channel, address=address)

    store("other.example.com")
    with pytest.raises(InvalidInput, match=r"not allowed for 127\.0\.0\.1"):
        subscribe()
    store("127.0.0.1")
    queue_test_message(subscribe().pk, by=world.oskar)
    send_due()
    assert len(server.calls) == 1


def test_other_integrations_read_a_stored_secret(world, client):
    project, by = world.project, world.oskar
    set_secret(project, name="key", value="v", hosts=["ci.example.com", "api.github.com"], by=by)
    repository = add_repository(project, address="https://github.com/acme/a", secret="key", by=by)
    gate = connect_ci_system(
        project, system="terraform", url=URL, environment="staging", secret="key", by=by
    )
    pipeline = connect_ci_system(project, system="pipeline", url=URL, credentials="key", by=by)
    spec = RegistrySpec(tracking_url=URL, credentials="key", webhook_secret="key")
    registry = create_registry(project, "main", spec, by=by)
    trigger = create_trigger(
        project, None, TriggerSpec(kind="webhook", address=URL, secret="key"), by=by
    )
    target = set_target(world.staging, WEBHOOK, by=by)
    assert compute_signature(gate, b"", "sha256") == hmac.digest(b"v", b"", "sha256").hex()
    assert {
        load_secret(get_token_secret_ref(repository)),
        load_credentials(pipeline),
        load_registry_secret(registry, "credentials"),
        load_registry_secret(registry, "webhook_secret"),
        load_secret(get_trigger_secret_ref(trigger)),
        get_signing_key(target).decode(),
    } == {"v"}

    client.force_login(by)
    pages = (
        "repositories",
        "gates",
        "new-model-registry",
        "retraining-trigger",
        "environments/staging/target",
    )
    for url in (
        SLACK_FORM,
        f"/model-registries/{registry.pk}/edit/",
        *(f"/projects/payments/{page}/" for page in pages),
    ):
        assert '<option value="key">' in client.get(url).text, url


def test_signing_key_with_hosts_signs_only_for_them(world):
    set_secret(world.project, name="key", value="v", hosts=["other.example.com"], by=world.oskar)
    with pytest.raises(InvalidInput, match=r"not allowed for ci\.example\.com"):
        set_target(world.staging, WEBHOOK, by=world.oskar)


def store_key(site, value, name="key"):
    return set_secret(site.project, name=name, value=value, hosts=["ci.example.com"], by=site.admin)


def test_protected_targets_key_changes_only_with_a_second_person(cached_site):
    site = cached_site
    store_key(site, "first")
    target = set_target(site.production, WEBHOOK, by=site.admin)
    site.protect()
    change = proposed(lambda: store_key(site, "plugh"))
    stale = proposed(lambda: store_key(site, "other"))
    assert get_signing_key(target) == b"first"
    assert find_tables_containing("plugh") == []

    approve_config_change(change, by=site.ada)
    assert get_signing_key(target) == b"plugh"
    with pytest.raises(ConfigChangeOutdated):
        approve_config_change(stale, by=site.ada)

    approved(lambda: delete_secret(site.project, "key", by=site.admin), by=site.ada)
    assert proposed(lambda: store_key(site, "again")).summary.startswith("Add the secret key")
    store_key(site, "unrelated", name="other")


def test_replacing_a_protected_targets_file_needs_a_second_person(cached_site):
    site, name = cached_site, f"{cached_site.project.slug}.key"
    spec = TargetSpec(executor="webhook", webhook_url=URL, webhook_secret=name)
    set_target(site.production, spec, by=site.admin)
    site.protect()
    proposed(lambda: store_key(site, "mine", name=name))


@pytest.mark.parametrize("gate", ["ci", "ticket"])
def test_protected_gates_secret_changes_only_with_a_second_person(cached_site, gate):
    site = cached_site
    store_key(site, "first")
    site.protect()
    add_subscription(site.project, site.admin, "key", URL, "webhook")
    store_key(site, "notifications alone need no review")
    if gate == "ci":
        fields = {"system": "pipeline", "url": URL, "credentials": "key"}
        approved(lambda: connect_ci_system(site.project, **fields, by=site.admin), by=site.ada)
    else:
        add_subscription(site.project, site.admin, "key", URL, "servicenow-gate")
    assert list(proposed(lambda: store_key(site, "second")).environments.all()) == [site.production]
