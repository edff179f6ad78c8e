"""Nobody is locked out: new superusers, the warning about the last reviewer, and current inboxes."""

from datetime import timedelta

import pytest
from django.core.management import call_command
from django.urls import reverse
from django.utils import timezone

from catalog.actions.add_team_member import add_team_member
from catalog.actions.create_absence import create_absence
from catalog.actions.create_role import create_role
from catalog.actions.create_team import create_team
from catalog.actions.deactivate_user import deactivate_user
from catalog.actions.decide_config_change import approve_config_change
from catalog.actions.end_membership import end_membership
from catalog.actions.grant_membership import grant_membership
from catalog.actions.promote_user import promote_user
from catalog.actions.protect_production import protect_production
from catalog.actions.reactivate_user import reactivate_user
from catalog.actions.set_global_permissions import set_global_permissions
from catalog.errors import Conflict, NotPermitted
from catalog.models import ConfigChange, User
from catalog.models.visibility import VISIBLE_PROJECTS_CTE, get_visibility_parameters
from catalog.protection.reviewers import find_reviewers
from common.db.raw_sql import fetch_rows
from portal.configuration.apply import apply_configuration
from portal.inbox.query import count_pending_tasks
from portal.inbox.sections.config_changes import SECTION
from tests import factories
from tests.assurance.reconciliation.helpers import get_mismatches
from tests.catalog.protection.helpers import proposed
from tests.catalog.protection.site import PRODUCTION
from tests.integrations.notifications.helpers import queue_and_send
from tests.integrations.sso.helpers import find_events, signed_in_client, text_of
from tests.portal.accounts.steps import confirm_password
from tests.support.api_clients import create_api_client

pytestmark = pytest.mark.core

WARNING = "no second person can review configuration changes to payments/production"


def promote(user):
    return promote_user(user, reauthenticated_with="password", by=factories.admin())


def test_sole_administrator_gets_out_from_the_message(db):
    project, admin, tom = factories.project(), factories.admin(), factories.person("tom")
    vera = factories.member("vera", project)
    protect_production(project, by=admin)
    detail = create_api_client(admin).patch(PRODUCTION, {"protected": False}).json()["detail"]
    assert "Make a colleague a superuser" in detail and "/config-changes/" in detail
    change = proposed(lambda: factories.member("sofia", project))
    assert "Ask Admin to make" in text_of(signed_in_client(vera).get(change.get_absolute_url()))
    client, url = signed_in_client(admin), f"/people/-/new-superuser/?change={change.pk}"
    assert url in text_of(client.get(change.get_absolute_url()))
    assert "could not approve it" in text_of(client.post(url, {"user": "sofia"}))
    assert "reauthenticate" in client.post(url, {"user": "tom"})["Location"]
    assert count_pending_tasks(tom) == 0
    confirm_password(client)
    assert client.post(url, {"user": "Tom@example.com"})["Location"] == change.get_absolute_url()
    tom.refresh_from_db()
    assert count_pending_tasks(tom) == 2
    assert "sofia: Grant the role" in text_of(signed_in_client(tom).get("/"))
    assert approve_config_change(change, by=tom).state == "applied"


def test_promotion_is_recorded_and_announced(site, mailoutbox):
    with pytest.raises(NotPermitted, match="Re-authenticate"):
        promote_user(site.sofia, by=site.admin)
    promote(site.sofia)
    assert len(find_events("catalog.superuser_added")) == 1
    queue_and_send()
    notified = {mail.to[0] for mail in mailoutbox if "is now a superuser" in mail.subject}
    assert notified == {site.oskar.email, site.ada.email, site.sofia.email}


def test_only_another_superuser_reviews_a_promotion(site):
    call_command("promote_user", "sofia")
    set_global_permissions(site.ada, permissions=["manage_people"], by=site.admin)
    change = proposed(lambda: promote(site.otto))
    assert list(find_reviewers(change)) == [site.sofia]
    approve_config_change(change, by=site.sofia)
    assert factories.person("otto").is_superuser
    deactivate_user(site.otto, by=site.admin)
    proposed(lambda: reactivate_user(site.otto, by=site.admin))
    call_command("promote_user", "priya")  # who also has a role in production
    deactivate_user(site.priya, by=site.admin)
    change = proposed(lambda: reactivate_user(site.priya, by=site.admin))
    assert list(find_reviewers(change)) == [site.sofia]
    assert "priya: Reactivate a superuser" in text_of(signed_in_client(site.sofia).get("/"))


def test_superuser_gives_up_the_status(db):
    project, admin, tom = factories.project(), factories.admin(), factories.person("tom")
    url = reverse("catalog:give-up-superuser")
    assert "last active superuser" in text_of(signed_in_client(admin).post(url))
    call_command("promote_user", "tom")
    assert get_mismatches() == []
    protect_production(project, by=admin)
    client = signed_in_client(tom)
    assert " a superuser." in text_of(client.get("/audit/"))
    page = client.post(url)
    assert WARNING in text_of(page) and factories.person("tom").is_superuser
    client.post(url, dict(page.context["fields"]))
    assert not factories.person("tom").is_superuser
    assert get_mismatches() == []
    with pytest.raises(Conflict, match="gave up superuser status"):
        promote(factories.person("otto"))
    assert promote(tom).is_superuser


def test_removing_the_other_superuser_does_not_avoid_the_review(site):
    promote(site.sofia)
    site.delegation(site.admin, site.sofia, by=site.admin)()
    change = proposed(lambda: promote(site.otto))
    with pytest.raises(NotPermitted, match="end the delegation"):
        approve_config_change(change, by=site.sofia)
    deactivate_user(site.sofia, by=site.admin)
    with pytest.raises(Conflict, match="promote_user otto"):
        promote(site.otto)
    call_command("promote_user", "otto@example.com")
    assert factories.person("otto").is_superuser


@pytest.mark.parametrize("how", ["membership", "team", "role", "deactivation", "delegation"])
def test_warning_before_the_last_reviewer_is_removed(db, how):
    project, admin, tom = factories.project(), factories.admin(), factories.person("tom")
    role = create_role(
        slug="lead", title="Lead", permissions=["view_project", "activate_policy"], by=admin
    )
    team = add_team_member(create_team(slug="leads", name="Leads", by=admin), tom, by=admin)
    membership, now = grant_membership(project, role=role, team=team, by=admin), timezone.now()
    absence = create_absence(admin, starts_at=now, ends_at=now + timedelta(days=1), by=admin)
    protect_production(project, by=admin)
    url, fields = {
        "membership": (reverse("catalog:end-role", args=["payments", membership.pk]), {}),
        "team": ("/people/-/teams/leads/members/tom/remove/", {}),
        "role": ("/people/-/roles/lead/edit/", {"title": "Lead", "permissions": "view_project"}),
        "deactivation": ("/people/tom/deactivate/", {}),
        "delegation": (
            "/projects/payments/absences/deputy/",
            {"role": f"{absence.pk}-{admin.memberships.get().pk}", "person": "tom"},
        ),
    }[how]
    client = signed_in_client(admin)
    for _ in range(2):  # the first attempt changes nothing
        page = client.post(url, fields)
        assert WARNING in text_of(page) and not ConfigChange.objects.exists()
    assert client.post(url, dict(page.context["fields"])).status_code == 302


def test_warning_before_protecting_without_a_second_reviewer(db):
    project, client = factories.project(), signed_in_client(factories.admin())
    url = reverse("catalog:set-protection", args=["payments", "production"])
    assert WARNING in text_of(client.post(url, {"protected": "true"}))
    assert not project.environments.protected()
    factories.member("priya", project)
    client.post(url, {"protected": "true"})
    assert project.environments.protected()
    files = [{"name": "a.yaml", "content": "projects: [{slug: payments, members: []}]"}]
    plan = apply_configuration(files, prune=True, is_plan=True, by=factories.admin())
    assert WARNING in str(plan.warnings)


def test_inbox_matches_the_current_reviewers(site):
    other = factories.project("lending")
    lena = factories.member("lena", other, "project-admin")
    both = [site.production, other.environments.last()]
    set_global_permissions(
        site.sofia, permissions=["manage_people", "edit_policies"], by=site.admin
    )
    for project, permission, environments, extra in (
        (site.project, "manage_members", both[:1], {"subject_ids": [site.ada.pk]}),
        (site.project, "manage_project", [], {}),
        (site.project, "activate_policy", both[:1], {"author_ids": [site.admin.pk]}),
        (other, "edit_policies", both[1:], {}),
        (None, "manage_people", both, {}),
        (None, "manage_members", both[:1], {}),
        (None, "manage_project", both, {}),
        (None, "manage_project", both, {"approver_ids": [site.priya.pk]}),
        (None, "manage_project", both, {"approver_ids": [site.priya.pk, lena.pk]}),
        (None, "superuser", [], {}),
    ):
        ConfigChange.objects.create(
            project=project,
            permission=f"catalog.{permission}",
            proposed_by=site.oskar,
            diff=[],
            arguments=[],
            **extra,
        ).environments.set(environments)

    def compare():
        expected = {
            (user.pk, change.pk)
            for change in ConfigChange.objects.all()
            for user in find_reviewers(change)
        }
        sql = f"WITH {VISIBLE_PROJECTS_CTE} SELECT number {SECTION.from_clause}"
        assert expected == {
            (user.pk, pk)
            for user in User.objects.all()
            for (pk,) in fetch_rows(sql, get_visibility_parameters(user))
        }

    compare()
    site.delegation(site.otto, site.priya, by=site.admin)()
    site.delegation(site.oskar, site.otto, by=site.admin)()
    end_membership(site.ada.memberships.get(), by=site.admin)
    compare()
