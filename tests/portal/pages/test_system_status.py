"""The system status page shows administrators failing components and how to fix them."""

from base64 import b64encode
from datetime import timedelta

import jwt
import pytest
import yaml
from cryptography import x509
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.serialization import Encoding
from django.core.management import call_command
from django.urls import reverse
from django.utils import timezone

from catalog.actions.create_service_account import create_service_account
from catalog.models import ApiToken
from integrations.git_providers.models import Repository
from integrations.notifications.models import Subscription
from portal.system import groups as groups_package
from portal.system.component import ComponentStatus
from portal.system.groups import backups, connections, expiry, notifications, processes
from portal.system.metric_labels import get_metric_label
from portal.system.registry import get_component_groups
from portal.tasks import heartbeat
from tests import factories
from tests.portal.pages.test_quarantine import page_text
from tests.support.plugins import add_modules

JWT_KEY = jwt.Key.load("k" * 32, "HS256")

PAGE = reverse("portal:system")


def test_administrator_sees_every_component_group(world, client):
    client.force_login(factories.admin())
    response = client.get(PAGE)
    assert response.status_code == 200
    groups = {result.group.title: result.components for result in response.context["seen"]}
    assert "Database" in {
        component.name
        for component in groups["Processes"]
        if component.status == ComponentStatus.GOOD
    }
    assert not [
        component
        for components in groups.values()
        for component in components
        if "status check failed" in component.message
    ]


def test_page_is_hidden_from_other_users(world, as_):
    assert as_("oskar").get(PAGE).status_code == 404


def test_failing_check_does_not_hide_other_groups(world, client):
    header = "from portal.system.component import Component, ComponentGroup, ComponentStatus\n"
    sources = {
        "broken": f"{header}GROUP = ComponentGroup(title='Broken', position=1, check=lambda: 1 / 0)",
        "other": f"{header}fine = [Component(name='Fine', status=ComponentStatus.GOOD)]\n"
        "GROUP = ComponentGroup(title='Other', position=2, check=lambda: fine)",
    }
    client.force_login(factories.admin())
    with add_modules(groups_package, sources, caches=[get_component_groups]):
        text = page_text(client.get(PAGE))
    assert "The status check failed with ZeroDivisionError" in text
    assert "Fine" in text


def get_statuses(module):
    return {component.name: component.status for component in module.GROUP.check()}


def certificate(days):
    key, name, now = (
        Ed25519PrivateKey.generate(),
        x509.Name.from_rfc4514_string("CN=a"),
        timezone.now(),
    )
    builder = x509.CertificateBuilder().subject_name(name).issuer_name(name).serial_number(1)
    builder = builder.not_valid_before(now - timedelta(days=9)).not_valid_after(
        now + timedelta(days=days)
    )
    return builder.public_key(key.public_key()).sign(key, None).public_bytes(Encoding.PEM)


def test_expiring_certificate_is_reported_including_in_a_kubeconfig(db, settings, tmp_path):
    settings.KUBERNETES_CREDENTIALS_DIR = str(tmp_path)
    user = {"name": "us", "user": {"client-certificate-data": b64encode(certificate(3)).decode()}}
    (tmp_path / "east").write_text(yaml.safe_dump({"users": [user]}))
    (tmp_path / "ca.crt").write_bytes(certificate(-1) + certificate(400))
    (tmp_path / "token").write_text("no-data: [")
    assert get_statuses(expiry) == {"Certificates": ComponentStatus.UNKNOWN}
    heartbeat()
    assert get_statuses(expiry) == {
        "ca.crt (KUBERNETES_CREDENTIALS_DIR)": ComponentStatus.GOOD,
        "east (KUBERNETES_CREDENTIALS_DIR), user us": ComponentStatus.BAD,
    }


def test_expiring_cluster_token_is_reported(db, settings, tmp_path):
    def token(hours_left, lifetime):
        expires_at = timezone.now() + timedelta(hours=hours_left)
        return jwt.encode(
            {"exp": expires_at, "iat": expires_at - timedelta(hours=lifetime)}, JWT_KEY
        )

    settings.KUBERNETES_CREDENTIALS_DIR = str(tmp_path)
    files = {"fresh": token(23, 24), "late": token(1, 24), "yearly": token(800, 8760)}
    files["kubeconfig"] = yaml.safe_dump(
        {"users": [{"name": "us", "user": {"token": token(-1, 24)}}]}
    )
    files |= {"lasting": jwt.encode({"sub": "gatehouse"}, JWT_KEY), "opaque": "not.a.token"}
    for name, text in files.items():
        (tmp_path / name).write_text(f"{text}\r\n")
    heartbeat()
    assert get_statuses(expiry) == {
        "fresh (KUBERNETES_CREDENTIALS_DIR)": ComponentStatus.GOOD,
        "late (KUBERNETES_CREDENTIALS_DIR)": ComponentStatus.BAD,
        "yearly (KUBERNETES_CREDENTIALS_DIR)": ComponentStatus.GOOD,
        "kubeconfig (KUBERNETES_CREDENTIALS_DIR), user us": ComponentStatus.BAD,
    }


@pytest.mark.parametrize(("days_old", "expected_count"), [(80, 1), (0, 0)])
def test_expiring_service_account_token_is_reported_unless_short_lived(
    world, days_old, expected_count
):
    create_service_account(world.project, username="builder", by=factories.admin())
    call_command("issue_token", "builder")
    now = timezone.now()
    ApiToken.objects.update(
        created_at=now - timedelta(days=days_old),
        expires_at=now + timedelta(hours=1),
        last_used_at=now,
    )
    assert sum("of builder" in name for name in get_statuses(expiry)) == expected_count


def test_backup_is_healthy_until_it_is_overdue_or_fails(db, settings):
    assert get_statuses(backups) == {"Last backup": ComponentStatus.UNKNOWN}
    call_command("note_backup")
    assert get_statuses(backups) == {"Last backup": ComponentStatus.GOOD}
    settings.BACKUP_MAX_AGE_HOURS = 1e-9
    assert get_statuses(backups) == {"Last backup": ComponentStatus.BAD}
    settings.BACKUP_MAX_AGE_HOURS = 26
    call_command("note_backup", "--failed")
    assert get_statuses(backups) == {"Last backup": ComponentStatus.BAD}


def test_beat_is_unhealthy_without_a_heartbeat(db):
    assert get_statuses(processes)["Beat"] == ComponentStatus.BAD
    heartbeat()
    assert get_statuses(processes)["Beat"] == ComponentStatus.GOOD


def test_failing_subscription_is_unhealthy_before_deliveries_are_abandoned(world, settings):
    settings.DEFAULT_FROM_EMAIL = "gatehouse@example.com"
    hook = Subscription.objects.create(
        owner=world.oskar, channel="webhook", failures=1, trouble="It answered 503."
    )
    hook.deliveries.create(message_id="1", kind="test", due_at=timezone.now())
    [component] = notifications.GROUP.check()
    assert (component.status, component.message) == (ComponentStatus.BAD, "It answered 503.")


def test_metrics_report_the_same_statuses_as_the_page(world, client):
    url = 'https://forge.example/a"b'
    Repository.objects.create(
        project=world.project, address=url, created_by=world.oskar, failures=2
    )
    lines = client.get("/metrics").content.decode().splitlines()
    assert 'gatehouse_part_trouble{group="Processes",part="Database"} 0.0' in lines
    group = get_metric_label(connections.GROUP.title)
    assert rf'gatehouse_part_trouble{{group="{group}",part="forge.example/a\"b"}} 2.0' in lines


def test_clock_rollback_does_not_extend_the_poll_interval_but_backoff_still_applies(world):
    later = {
        "project": world.project,
        "created_by": world.oskar,
        "not_before": timezone.now() + timedelta(hours=1),
    }
    due = Repository.objects.create(address="https://forge.example/a", **later)
    Repository.objects.create(address="https://forge.example/b", failures=1, **later)
    assert list(Repository.objects.filter(Repository.backoff_elapsed_condition())) == [due]
