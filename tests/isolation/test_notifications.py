"""Notifications depend on the access of the recipient and of the user who set the destination."""

from datetime import timedelta
from importlib import import_module

import pytest
from django.apps import apps
from django.db import transaction
from django.utils import timezone

from audit.models import Event
from audit.recording.record import record
from catalog.actions.add_team_member import add_team_member
from catalog.actions.create_team import create_team
from catalog.actions.deactivate_user import deactivate_user
from catalog.actions.end_membership import end_membership
from catalog.actions.expire_memberships import expire_memberships
from catalog.actions.grant_membership import grant_membership
from catalog.actions.remove_team_member import remove_team_member
from catalog.models import Membership, ProjectUserObjectPermission, Role, User, get_system_user
from deployments.audit_events import DeploymentEvent
from integrations.notifications.actions.subscribe import subscribe
from integrations.notifications.actions.update_subscription import update_subscription
from integrations.notifications.models import Delivery, Subscription
from integrations.tickets.models import DecidingSystem
from integrations.tickets.notifier_job import JOB
from tests import factories
from tests.integrations.notifications.helpers import (
    get_email_subjects,
    queue_all,
    queue_and_send,
    send_due,
)
from tests.support.api_clients import create_api_client


def record_finding(environment):
    with transaction.atomic():
        record(
            DeploymentEvent.FINDING_OPENED,
            subject=environment,
            by=get_system_user(),
            what="An image differs.",
        )


def subscribe_mailing_list(world, by):
    return subscribe(
        channel="email",
        address="list@example.com",
        events=["finding"],
        project=world.project,
        by=by,
    )


def remove_roles(user):
    for membership in Membership.objects.active().filter(user=user):
        end_membership(membership, by=factories.admin())


def expire_roles(user):
    past = timezone.now() - timedelta(seconds=1)
    for model in (Membership, ProjectUserObjectPermission):
        model.objects.filter(user=user).update(expires_at=past)


def test_an_account_without_a_role_is_not_mailed_findings(world):
    for user in (world.olga, world.vera):
        subscribe(channel="email", events=["finding"], by=user)
    record_finding(world.staging)
    received = queue_and_send()
    assert "vera" in received
    assert "olga" not in received
    assert not Delivery.objects.filter(subscription__owner=world.olga).exists()


def test_visibility_is_checked_again_at_send_time(world):
    subscribe(channel="email", events=["finding"], by=world.vera)
    record_finding(world.staging)
    queue_all()
    remove_roles(world.vera)
    send_due()
    assert "vera" not in get_email_subjects()
    assert Delivery.objects.get(subscription__owner=world.vera).state == "not_needed"


@pytest.mark.parametrize("route", ["ended", "expired", "team", "deactivated"])
def test_removing_a_member_pauses_the_addresses_they_added(world, route):
    admin, user = factories.admin(), factories.person("lena")
    team = create_team(slug="leads", name="Leads", by=admin)
    add_team_member(team, user, by=admin)
    holder = {"team": team} if route == "team" else {"user": user}
    grant_membership(world.project, role=Role.objects.get(slug="project-admin"), by=admin, **holder)
    subscription, unaffected = (
        subscribe_mailing_list(world, user),
        subscribe_mailing_list(world, world.oskar),
    )
    {
        "ended": lambda: remove_roles(user),
        "expired": lambda: (expire_roles(user), expire_memberships()),
        "team": lambda: remove_team_member(team, user, by=admin),
        "deactivated": lambda: deactivate_user(user, by=admin),
    }[route]()
    assert list(Subscription.objects.exclude(paused_at=None)) == [subscription]
    assert Event.objects.get(type="notifications.paused").stream == subscription.audit_stream
    record_finding(world.staging)
    assert len(queue_and_send()["list"]) == 1
    assert Delivery.objects.get(subscription=unaffected).state == "sent"


def test_expired_role_pauses_subscription_before_sweep_runs(world):
    subscribe_mailing_list(world, world.oskar)
    expire_roles(world.oskar)
    record_finding(world.staging)
    assert "list" not in queue_and_send()
    assert Subscription.objects.get(only_mine=False).paused_at


def test_demoting_an_administrator_pauses_organization_wide_subscriptions(world):
    User.objects.filter(pk=world.olga.pk).update(is_superuser=True)
    subscribe(channel="email", address="list@example.com", events=["finding"], by=world.olga)
    User.objects.filter(pk=world.olga.pk).update(is_superuser=False)
    record_finding(world.staging)
    assert "list" not in queue_and_send()
    assert create_api_client(world.olga).get("/api/v1/deliveries/").json()["results"] == []


def test_deactivating_an_administrator_pauses_their_subscriptions(world):
    User.objects.filter(pk=world.olga.pk).update(is_superuser=True)
    subscribe_mailing_list(world, world.olga)
    deactivate_user(world.olga, by=factories.admin())
    assert Subscription.objects.get().paused_at


def test_subscription_pauses_when_user_who_changed_address_is_removed(world):
    lena = factories.member("lena", world.project, "project-admin")
    subscription = subscribe_mailing_list(world, world.oskar)
    update_subscription(subscription.pk, {"address": "lena@private.example.com"}, by=lena)
    Subscription.objects.update(destination_set_by=None)  # as the previous version stored it
    migration = import_module("integrations.notifications.migrations.0005_who_set_destinations")
    migration.find_who_set_destinations(apps, None)
    remove_roles(lena)
    subscription.refresh_from_db()
    assert subscription.paused_at


def test_confirming_subscription_sends_queued_messages(world):
    lena = factories.member("lena", world.project, "project-admin")
    url = f"/api/v1/subscriptions/{subscribe_mailing_list(world, lena).pk}/"
    remove_roles(lena)
    record_finding(world.staging)
    assert "list" not in queue_and_send()
    assert create_api_client(lena).get(url).status_code == 404
    assert create_api_client(lena).post(f"{url}confirm/").status_code == 404
    factories.member("lena", world.project, "viewer")
    assert create_api_client(lena).post(f"{url}confirm/").status_code == 403
    oskar = create_api_client(world.oskar)
    assert oskar.get(url).json()["paused_at"]
    assert oskar.post(f"{url}test/").status_code == 409
    assert oskar.post(f"{url}confirm/").json()["paused_at"] is None
    assert oskar.post(f"{url}confirm/").status_code == 409
    remove_roles(lena)
    assert "list" in queue_and_send()


def test_paused_subscription_can_be_confirmed_on_its_page(world, client):
    lena = factories.member("lena", world.project, "project-admin")
    url = f"/account/notifications/{subscribe_mailing_list(world, lena).pk}/"
    remove_roles(lena)
    client.force_login(world.oskar)
    assert "Paused" in client.get("/subscriptions/").text
    assert "Resume" in client.get(url).text
    assert "Send test message" in client.post(f"{url}confirm/", follow=True).text


def test_a_paused_ticket_gate_is_not_called_and_still_blocks(world, secrets, server):
    subscribe(
        channel="servicenow-gate",
        address=server.url,
        secret="token",
        events=["deployed"],
        project=world.project,
        by=world.oskar,
    )
    remove_roles(world.oskar)
    request = world.approve(world.request())
    JOB.discover_work()
    JOB.run(DecidingSystem.objects.get().pk, worker="test")
    assert server.calls == []
    assert "resumes the subscription" in DecidingSystem.objects.get().trouble
    assert request.state != "queued"
    assert not request.deployments.exists()
