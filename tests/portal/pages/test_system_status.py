"""Administrators see what does not work, in words, and what to do next."""

from base64 import b64encode
from datetime import timedelta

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
from portal.system.component import Component, ComponentGroup, ComponentStatus
from portal.system.groups import backups, connections, expiry, notifications, processes
from portal.tasks import heartbeat
from portal.views import system
from tests import factories
from tests.portal.pages.test_quarantine import said

PAGE = reverse("portal:system")


def test_an_administrator_sees_every_kind_of_part(world, client):
    client.force_login(factories.admin())
    answer = client.get(PAGE)
    assert answer.status_code == 200
    seen = {each.group.title: each.parts for each in answer.context["seen"]}
    assert "Database" in {
        part.name for part in seen["Processes"] if part.how == ComponentStatus.GOOD
    }
    assert not [part for parts in seen.values() for part in parts if "stumbled" in part.sentence]


def test_nobody_else_finds_the_page(world, as_):
    assert as_("oskar").get(PAGE).status_code == 404


def test_a_part_that_nobody_can_look_at_hides_no_other(world, client, monkeypatch):
    def broken():
        raise ZeroDivisionError

    fine = [Component(name="Fine", status=ComponentStatus.GOOD)]
    groups = [
        ComponentGroup(title="Broken", position=1, check=broken),
        ComponentGroup(title="Other", position=2, check=lambda: fine),
    ]
    monkeypatch.setattr(system, "get_component_groups", lambda: groups)
    client.force_login(factories.admin())
    text = said(client.get(PAGE))
    assert "stumbled over a ZeroDivisionError" in text
    assert "Fine" in text


def how(module):
    return {part.name: part.how for part in module.GROUP.parts()}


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


def test_a_certificate_that_ends_soon_is_named_also_inside_a_kubeconfig(db, settings, tmp_path):
    settings.KUBERNETES_CREDENTIALS_DIR = str(tmp_path)
    user = {"name": "us", "user": {"client-certificate-data": b64encode(certificate(3)).decode()}}
    (tmp_path / "east").write_text(yaml.safe_dump({"users": [user]}))
    (tmp_path / "ca.crt").write_bytes(certificate(-1) + certificate(400))
    (tmp_path / "token").write_text("no-data: [")
    assert how(expiry) == {"Certificates": ComponentStatus.UNKNOWN}
    heartbeat()
    assert how(expiry) == {
        "ca.crt (KUBERNETES_CREDENTIALS_DIR)": ComponentStatus.GOOD,
        "east (KUBERNETES_CREDENTIALS_DIR), user us": ComponentStatus.BAD,
    }


@pytest.mark.parametrize(("days_old", "named"), [(80, 1), (0, 0)])
def test_a_machines_token_that_ends_soon_is_named_unless_it_was_meant_to_be_short(
    world, days_old, named
):
    create_service_account(world.project, username="builder", by=factories.admin())
    call_command("issue_token", "builder")
    now = timezone.now()
    ApiToken.objects.update(
        created_at=now - timedelta(days=days_old),
        expires_at=now + timedelta(hours=1),
        last_used_at=now,
    )
    assert sum("of builder" in name for name in how(expiry)) == named


def test_a_backup_counts_until_it_is_overdue_or_the_next_one_fails(db, settings):
    assert how(backups) == {"Last backup": ComponentStatus.UNKNOWN}
    call_command("note_backup")
    assert how(backups) == {"Last backup": ComponentStatus.GOOD}
    settings.BACKUP_MAX_AGE_HOURS = 1e-9
    assert how(backups) == {"Last backup": ComponentStatus.BAD}
    settings.BACKUP_MAX_AGE_HOURS = 26
    call_command("note_backup", "--failed")
    assert how(backups) == {"Last backup": ComponentStatus.BAD}


def test_a_schedule_that_stands_still_is_trouble(db):
    assert how(processes)["Beat"] == ComponentStatus.BAD
    heartbeat()
    assert how(processes)["Beat"] == ComponentStatus.GOOD


def test_a_receiver_that_fails_is_trouble_long_before_anything_is_given_up(world):
    hook = Subscription.objects.create(
        owner=world.oskar, channel="webhook", failures=1, trouble="It answered 503."
    )
    hook.deliveries.create(message_id="1", kind="test", due_at=timezone.now())
    [part] = notifications.GROUP.check()
    assert (part.status, part.message) == (ComponentStatus.BAD, "It answered 503.")


def test_the_metrics_say_what_the_page_says(world, client):
    address = 'https://forge.example/a"b'
    Repository.objects.create(
        project=world.project, address=address, created_by=world.oskar, failures=2
    )
    lines = client.get("/metrics").content.decode().splitlines()
    assert 'gatehouse_part_trouble{group="Processes",part="Database"} 0.0' in lines
    group = connections.GROUP.title
    assert rf'gatehouse_part_trouble{{group="{group}",part="forge.example/a\"b"}} 2.0' in lines


def test_a_clock_that_is_set_back_lengthens_no_rest_but_a_wait_that_was_asked_for_holds(world):
    later = {
        "project": world.project,
        "created_by": world.oskar,
        "not_before": timezone.now() + timedelta(hours=1),
    }
    rested = Repository.objects.create(address="https://forge.example/a", **later)
    Repository.objects.create(address="https://forge.example/b", failures=1, **later)
    assert list(Repository.objects.filter(Repository.backoff_elapsed_condition())) == [rested]
