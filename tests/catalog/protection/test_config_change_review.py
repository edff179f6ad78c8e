"""Who can decide on a configuration change, and when it no longer applies."""

from datetime import timedelta

import pytest
from django.db import transaction
from django.test import Client
from django.utils import timezone
from rest_framework.test import APIClient

from assurance.reconciliation import reconcile
from audit.models import Event
from catalog import erasure
from catalog.actions.add_team_member import add_team_member
from catalog.actions.create_team import create_team
from catalog.actions.decide_config_change import approve_config_change
from catalog.actions.end_membership import end_membership
from catalog.actions.grant_membership import grant_membership
from catalog.actions.issue_token import issue_token
from catalog.actions.protect_production import protect_production
from catalog.actions.update_environment import update_environment
from catalog.errors import InvalidState, NotPermitted
from catalog.models import ConfigChange, Membership, Role
from catalog.protection.errors import ConfigChangeOutdated
from deployments.actions.set_target import set_target
from releases.actions.activate_policy import activate_policy
from tests import factories
from tests.catalog.protection.helpers import approved, proposed
from tests.catalog.protection.site import PRODUCTION
from tests.integrations.notifications.helpers import queue_and_send
from tests.support.api_clients import create_api_client

pytestmark = pytest.mark.core


def browser(user):
    client = Client()
    client.force_login(user)
    return client


def client_with_token(account, *, issued_by):
    expires_at = timezone.now() + timedelta(days=1)
    scopes = ["read", "admin"]
    _, token = issue_token(account, name="t", scopes=scopes, expires_at=expires_at, by=issued_by)
    return APIClient(headers={"Authorization": f"Bearer {token}"})


def test_project_admin_cannot_switch_production_to_policy_without_approvers_alone(site):
    site.protect()
    oskar, lenient = create_api_client(site.oskar), site.policy(approvals=[])
    body = {"policy": lenient.policy.name, "version": 1}
    before = oskar.get(f"{PRODUCTION}policy/").json()

    response = oskar.put(f"{PRODUCTION}policy/", body)

    assert response.status_code == 202
    assert oskar.put(f"{PRODUCTION}policy/", body).json() == response.json()
    url = f"/api/v1/config-changes/{response.json()['config_change']}/"
    assert oskar.post(f"{url}approve/").status_code == 403
    assert oskar.get(f"{PRODUCTION}policy/").json() == before
    [listed] = (
        create_api_client(site.ada).get("/api/v1/config-changes/?state=pending").json()["results"]
    )
    assert listed["environments"] == [{"project": "payments", "name": "production"}]
    assert {"field": "approvals / security / required", "before": "1", "after": None} in listed[
        "diff"
    ]

    decided = create_api_client(site.ada).post(f"{url}approve/", {"comment": "Agreed."}).json()

    assert (decided["state"], decided["decided_by"]) == ("applied", "ada")
    assert site.production.policy_activations.get(ended_at=None).policy_version == lenient
    assert (
        "token"
        not in Event.objects.filter(type="releases.policy_activated").latest("pk").facts["source"]
    )
    assert create_api_client(site.priya).post(f"{url}approve/").status_code == 409


def test_api_environments_opt_in(site):
    oskar, url = create_api_client(site.oskar), "/api/v1/projects/payments/environments/"
    assert oskar.post(url, {"name": "eu", "tier": "production"}).json()["protected"] is False
    assert oskar.post(url, {"name": "us", "tier": "production", "protected": True}).json()[
        "protected"
    ]
    assert oskar.patch(f"{url}eu/", {"protected": True}).json()["protected"] is True
    assert create_api_client(site.sofia).patch(PRODUCTION, {"protected": True}).status_code == 403


def test_protect_production_skips_other_tiers_and_needs_permission(site):
    with pytest.raises(NotPermitted):
        protect_production(site.project, by=site.sofia)
    assert protect_production(site.project, by=site.oskar) == [site.production]
    assert protect_production(site.project, by=site.oskar) == []
    assert Event.objects.filter(type="catalog.environment_protected").count() == 1


@pytest.mark.parametrize(
    ("fields", "protected"),
    [
        ({"tier": "production"}, True),
        ({"tier": "production", "protected": "off"}, False),
        ({"tier": "testing"}, False),
        ({"tier": "testing", "protected": "on"}, True),
    ],
)
def test_form_protects_production_by_default(site, fields, protected):
    browser(site.oskar).post("/projects/payments/new-environment/", {"name": "eu", **fields})
    assert site.project.environments.get(name="eu").protected is protected


def test_superuser_cannot_approve_own_change(site):
    url = site.propose_unprotect(create_api_client(site.admin))
    assert create_api_client(site.admin).post(f"{url}approve/").status_code == 403


def test_reviewer_needs_permission_and_cannot_be_service_account(site):
    service_user = factories.service_account(site.project, role="operator").user
    url = site.propose_unprotect()
    for user, status in [(site.sofia, 403), (service_user, 403), (factories.person("olga"), 404)]:
        assert create_api_client(user).post(f"{url}approve/").status_code == status
        assert create_api_client(user).post(f"{url}reject/").status_code == status
    assert site.production.protected


def test_release_manager_can_review_project_admins_change(site):
    url = site.propose_unprotect()
    assert create_api_client(site.priya).post(f"{url}approve/").status_code == 200
    assert not site.production.protected


@pytest.mark.parametrize(("proposer", "reviewer"), [("oskar", "priya"), ("priya", "oskar")])
def test_user_and_delegate_count_once(site, proposer, reviewer):
    site.delegation(site.oskar, site.priya, by=site.admin)()
    url = site.propose_unprotect(create_api_client(getattr(site, proposer)))
    assert create_api_client(getattr(site, reviewer)).post(f"{url}approve/").status_code == 403


def test_token_issuer_cannot_approve_change_of_service_account(site):
    service_user = factories.service_account(site.project, role="operator").user
    url = site.propose_unprotect(client_with_token(service_user, issued_by=site.oskar))
    assert create_api_client(site.oskar).post(f"{url}approve/").status_code == 403
    assert create_api_client(site.ada).post(f"{url}approve/").status_code == 200


def test_proposer_cannot_approve_with_token_issued_for_another_user(site):
    url = site.propose_unprotect(create_api_client(site.admin))
    borrowed = client_with_token(site.ada, issued_by=site.admin)
    assert borrowed.post(f"{url}approve/").status_code == 403
    assert create_api_client(site.ada, ["admin"]).post(f"{url}approve/").status_code == 403
    assert create_api_client(site.ada).post(f"{url}approve/").status_code == 200


def test_grantee_cannot_approve_own_role(site):
    site.protect()
    role = Role.objects.get(slug="security")
    change = proposed(
        lambda: grant_membership(site.project, role=role, user=site.ada, by=site.oskar)
    )
    with pytest.raises(NotPermitted, match="your own access"):
        approve_config_change(change, by=site.ada)


def test_change_is_outdated_when_proposer_loses_permission(site):
    url = site.propose_unprotect()
    end_membership(Membership.objects.get(user=site.oskar), by=site.ada)
    response = create_api_client(site.ada).post(f"{url}approve/")
    assert (response.status_code, response.json()["code"]) == (409, "config_change_outdated")
    assert ConfigChange.objects.get().state == "outdated"
    assert site.production.protected


def test_change_is_outdated_when_starting_state_changes(site):
    site.protect()
    lenient, stricter = site.policy(approvals=[]), site.policy(approval_ttl_hours=1)
    change = proposed(lambda: activate_policy(site.production, lenient, by=site.oskar))
    activate_policy(site.production, stricter, by=site.ada)
    with pytest.raises(ConfigChangeOutdated):
        approve_config_change(change, by=site.ada)
    assert site.production.policy_activations.get(ended_at=None).policy_version == stricter


def test_change_is_outdated_when_protection_ends(site):
    site.protect()
    change = proposed(lambda: set_target(site.production, site.target("other"), by=site.oskar))
    create_api_client(site.ada).post(f"{site.propose_unprotect()}approve/")
    with pytest.raises(ConfigChangeOutdated):
        approve_config_change(change, by=site.ada)
    assert site.production.target.namespace == "payments"


@pytest.mark.parametrize("user", ["oskar", "ada"])
def test_rejected_change_cannot_be_approved(site, user):
    url = site.propose_unprotect()
    assert (
        create_api_client(getattr(site, user)).post(f"{url}reject/").json()["state"] == "rejected"
    )
    assert create_api_client(site.priya).post(f"{url}approve/").status_code == 409
    assert site.production.protected


def test_invalid_change_is_not_proposed(site):
    site.protect()
    response = create_api_client(site.oskar).put(f"{PRODUCTION}target/", {"executor": "kubernetes"})
    assert response.status_code == 400
    assert not ConfigChange.objects.exists()


def test_organization_wide_change_hides_other_projects(site):
    lending = factories.project("lending")
    team = create_team(slug="guards", name="G", by=site.admin)
    for project in (site.project, lending):
        grant_membership(project, role=Role.objects.get(slug="security"), team=team, by=site.admin)
        protect_production(project, by=site.admin)
    change = proposed(lambda: add_team_member(team, site.otto, by=site.admin))
    url = f"/api/v1/config-changes/{change.pk}/"

    assert create_api_client(site.sofia).get(url).status_code == 404
    for response in (
        create_api_client(site.ada).get(url),
        browser(site.ada).get(change.get_absolute_url()),
    ):
        assert response.status_code == 200
        assert b"lending" not in response.content
    assert create_api_client(site.ada).post(f"{url}approve/").status_code == 403


def test_erasure_closes_change_and_removes_name(site):
    site.protect()
    role, olga = Role.objects.get(slug="security"), factories.person("olga")
    change = proposed(lambda: grant_membership(site.project, role=role, user=olga, by=site.oskar))
    with transaction.atomic():
        erasure.erase(olga)
    assert "olga" not in str(ConfigChange.objects.values().get())
    with pytest.raises(InvalidState, match="already outdated"):
        approve_config_change(change, by=site.ada)


def test_pages_lead_from_switch_to_diff_to_approval(site):
    oskar, ada = browser(site.oskar), browser(site.ada)
    environment = "/projects/payments/environments/production/"
    assert (
        "Protected"
        in oskar.post(f"{environment}protection/", {"protected": "true"}, follow=True).text
    )

    url = oskar.post(f"{environment}protection/")["Location"]

    assert "/approve/" not in oskar.get(url).text
    assert oskar.post(f"{url}approve/").status_code == 403
    assert url not in oskar.get("/").text
    assert url in ada.get("/").text
    assert url in ada.get("/config-changes/").text
    assert "Applied by Ada" in ada.post(f"{url}approve/", follow=True).text
    assert url not in ada.get("/").text
    assert not site.production.protected
    assert browser(site.sofia).post(f"{environment}protection/").status_code == 403


def test_reviewers_are_notified_while_change_is_pending(site):
    url = site.propose_unprotect()
    title = "[payments] Review needed: Change the settings of production"
    assert queue_and_send() == {name: [title] for name in ("admin", "ada", "otto", "priya")}

    create_api_client(site.ada).post(f"{url}reject/")
    create_api_client(site.ada).post(f"{site.propose_unprotect()}reject/")
    assert queue_and_send() == {}


def test_status_page_lists_unprotected_production(site):
    admin, link = browser(site.admin), "/environments/production/settings/"
    assert link in admin.get("/system/").text
    site.protect()
    assert link not in admin.get("/system/").text


@pytest.mark.parametrize("url", ["/api/v1/config-changes/", "/config-changes/", "/"])
def test_list_query_count_is_constant(
    site, url, django_assert_num_queries, django_assert_max_num_queries
):
    site.propose_unprotect()
    ada = browser(site.ada)
    ada.get(url)
    with django_assert_max_num_queries(20) as first:
        assert ada.get(url).status_code == 200
    count = len(first)
    proposed(lambda: set_target(site.production, site.target("other"), by=site.otto))
    with django_assert_num_queries(count):
        ada.get(url)


def test_concurrent_approvals_apply_once(transactional_db, site, at_once):
    site.protect()
    change = proposed(lambda: update_environment(site.production, tier="staging", by=site.oskar))
    results = at_once(
        lambda: approve_config_change(change, by=site.ada),
        lambda: approve_config_change(change, by=site.priya),
    )
    assert {type(result) for result in results} == {ConfigChange, InvalidState}
    assert Event.objects.filter(type="catalog.environment_changed").count() == 1


def test_proposal_is_committed_with_idempotency_key(transactional_db, site):
    site.protect()
    oskar, url = create_api_client(site.oskar), "/api/v1/projects/payments/members/"
    body, headers = {"user": "otto", "role": "security"}, {"Idempotency-Key": "one"}
    first, second = (oskar.post(url, body, headers=headers) for _ in range(2))
    assert (first.status_code, second.status_code) == (202, 202)
    assert first.json()["config_change"] == ConfigChange.objects.get().pk
    assert Membership.objects.filter(user=site.otto).count() == 1


def test_reconciliation_finds_protection_turned_off_in_the_database(transactional_db, site):
    site.protect()
    approved(
        lambda: update_environment(site.production, protected=False, by=site.oskar), by=site.ada
    )
    site.protect()
    assert [result.sentence for result in reconcile() if not result.ok] == []
    site.project.environments.update(protected=False)
    [failed] = [result.sentence for result in reconcile() if not result.ok]
    assert "nothing in the tables and protected in the log" in failed
