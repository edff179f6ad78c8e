"""The point-in-time view reconstructs an environment from the audit log."""

from datetime import timedelta

import pytest
from django.utils import timezone

from assurance.point_in_time.state import get_point_in_time_state
from audit.models import Event
from catalog.access.audit_log_readers import AuditScope
from catalog.actions.add_team_member import add_team_member
from catalog.actions.create_role import create_role
from catalog.actions.create_team import create_team
from catalog.actions.deactivate_user import deactivate_user
from catalog.actions.end_membership import end_membership
from catalog.actions.grant_membership import grant_membership
from catalog.actions.reactivate_user import reactivate_user
from catalog.actions.remove_team_member import remove_team_member
from catalog.actions.update_role import update_role
from catalog.errors import InvalidInput, NotPermitted
from catalog.models import ArtifactVersion, Environment, Membership, Role
from catalog.permissions import Permission
from deployments.actions.rename_environment import rename_environment
from deployments.live_state.deployed_versions import get_deployed_state
from deployments.models import Deployment
from releases.models import ChangeRequest, Release, Statement
from tests import factories
from tests.portal.pages.sample_project import PASSED

GLOBAL_SCOPE = AuditScope(is_global=True, projects=("payments",))
PROJECT_SCOPE = AuditScope(is_global=False, projects=("payments",))


def get_state_at(world, when=None, scope=GLOBAL_SCOPE, environment=None):
    environment = Environment.objects.select_related("project").get(
        pk=(environment or world.staging).pk
    )
    return get_point_in_time_state(environment, when or timezone.now(), scope)


def deployed_versions(state):
    return {item.version.artifact.name: item.version.version for item in state.running.runs}


def users_with(state, permission):
    [grant] = [grant for grant in state.rights if grant.permission == permission]
    return {holder.name for holder in grant.holders}


# Deployed versions


def test_no_versions_before_first_deployment(world):
    state = get_state_at(world)
    assert (state.running.newest, state.decision, deployed_versions(state)) == (None, None, {})
    assert state.policy_label == "payments-standard v1"


def test_past_state_differs_from_current_state(world):
    first = world.deployed()
    then = timezone.now()
    second = world.deployed(world.request(world.release(world.version(), world.version("worker"))))
    before, now = get_state_at(world, then), get_state_at(world)
    assert (before.running.newest, now.running.newest) == (first, second)
    assert set(deployed_versions(before)) == {"payments-api"}
    assert set(deployed_versions(now)) == {"payments-api", "worker"}
    assert before.running.until == now.running.since
    assert before.problems == now.problems == []


@pytest.mark.slow
def test_artifact_stays_deployed_when_later_releases_omit_it(world):
    world.deployed(world.request(world.release(world.version("worker"))))
    world.deployed(world.request(world.release(world.version("payments-api"))))
    world.deployed(world.request(world.release(world.version("model", kind="model"))))
    world.deployed(world.request(world.release(world.version("payments-api"))))
    state = get_state_at(world)
    now = {item.artifact: item.version for item in get_deployed_state(world.staging.pk).runs}
    assert deployed_versions(state) == now
    assert set(now) == {"model", "payments-api", "worker"}


def test_history_survives_environment_rename(world):
    factories.member("dana", world.project, "release-manager", environments=[world.staging])
    first, then = world.deployed(), timezone.now()
    world.staging = rename_environment(world.staging, name="rehearsal", by=world.oskar)
    second = world.deployed()
    before, now = get_state_at(world, then), get_state_at(world)
    assert (before.running.newest, now.running.newest) == (first, second)
    assert before.running.until == now.running.since
    assert "Dana" in users_with(now, Permission.DEPLOY)
    assert before.problems == now.problems == []


def test_failed_and_other_environment_deployments_are_ignored(world):
    first = world.deployed()
    world.deployed(world.request(), result="failed")
    assert get_state_at(world).running.newest == first
    assert get_state_at(world, environment=world.production).running.newest is None


def test_deployment_in_progress_is_reported(world):
    change_request = world.request()
    world.start_deployment(change_request)
    during = timezone.now()
    number, since = get_state_at(world).under_way
    assert (number, since.type) == (change_request.pk, "releases.deploying")
    deployment = change_request.deployments.get()
    from deployments.actions.submit_manual_result import submit_manual_result  # noqa: PLC0415 -- needs Django

    submit_manual_result(deployment.pk, result="succeeded", comment="", by=world.omar)
    assert get_state_at(world).under_way is None
    assert get_state_at(world, during).under_way is not None


# Approvals


def test_approvals_include_rule_and_audit_event(world):
    change_request = world.deployed()
    decision = get_state_at(world).decision
    assert [(entry.rule, entry.event.actor_name, entry.roles) for entry in decision.signatures] == [
        ("engineering", "Tom Becker", ["developer"]),
        ("security", "Sofia Marino", ["security"]),
    ]
    assert all(entry.event.type == "releases.approved" for entry in decision.signatures)
    assert decision.statement_digest == change_request.statement.digest
    assert decision.submitted.actor == world.priya.pseudonym


def test_invalidated_approval_does_not_count(world):
    change_request = world.request()
    world.approve(change_request, "tom")
    version = change_request.release.items.get().artifact_version
    # A new report changes a gate's input, which invalidates the approval.
    world.evidence(version, PASSED.replace(b"unit", b"again"))
    from releases.actions.reevaluate import reevaluate  # noqa: PLC0415 -- needs Django

    reevaluate(change_request.number, by=factories.admin())
    world.deployed(change_request)
    assert [entry.event.actor_name for entry in get_state_at(world).decision.signatures] == [
        "Tom Becker",
        "Sofia Marino",
    ]
    approvals = Event.objects.filter(type="releases.approved", actor=world.tom.pseudonym)
    assert get_state_at(world).decision.signatures[0].event == approvals.latest("pk")


def test_active_policy_is_distinct_from_policy_at_approval(world):
    world.deployed()
    world.policy("stricter", gates=[])
    state = get_state_at(world)
    assert state.policy_label == "stricter v1"
    assert state.decision.policy["name"] == "payments-standard"
    assert state.decision.policy_published.type == "releases.policy_published"
    assert state.decision.policy["digest"] != state.policy_digest


def test_each_gate_references_its_evidence(world):
    change_request = world.request()
    version = change_request.release.items.get().artifact_version
    report = version.evidence.get()
    world.deployed(change_request)
    [gate] = [gate for gate in get_state_at(world).decision.gates if gate.name == "tests"]
    assert (gate.outcome, gate.evidence) == ("pass", f"sha256:{report.sha256}")
    assert gate.event.type == "releases.evidence_added"
    assert get_state_at(world).decision.more_reports == 0


@pytest.mark.parametrize("field", ["items", "digest", "statement"])
def test_mismatch_between_database_and_log_is_reported(world, field):
    change_request = world.deployed()
    if field == "items":
        ArtifactVersion.objects.update(digest=factories.digest("another"))
        expected = "do not match the event that created the release"
    elif field == "statement":
        Statement.objects.update(document={"policy": None, "gates": []})
        expected = "does not match the approved digest"
    else:
        Release.objects.update(content_digest=factories.digest("another"))
        expected = f"does not match the deployment event of {change_request}"
    assert expected in " ".join(get_state_at(world).problems)


# Permissions


def test_permissions_are_those_at_the_timestamp(world):
    before = timezone.now()
    factories.member("dana", world.project, "release-manager")
    granted_at = timezone.now()
    membership = Membership.objects.get(user__username="dana", role__slug="release-manager")
    end_membership(membership, by=factories.admin())
    assert "Dana" not in users_with(get_state_at(world, before), Permission.DEPLOY)
    assert "Dana" in users_with(get_state_at(world, granted_at), Permission.DEPLOY)
    assert "Dana" not in users_with(get_state_at(world), Permission.DEPLOY)


def test_role_applies_only_in_its_environment_until_expiry(world):
    soon = timezone.now() + timedelta(seconds=30)
    factories.member(
        "dana",
        world.project,
        "release-manager",
        environments=[world.production],
        expires_at=soon,
    )
    assert "Dana" not in users_with(get_state_at(world), Permission.DEPLOY)
    assert "Dana" in users_with(
        get_state_at(world, environment=world.production), Permission.DEPLOY
    )
    from assurance.point_in_time.history import EventHistory  # noqa: PLC0415 -- needs Django
    from assurance.point_in_time.permissions import get_past_permissions  # noqa: PLC0415 -- needs Django

    later = get_past_permissions(
        world.production, EventHistory("payments", soon + timedelta(seconds=1))
    )
    assert "Dana" not in {
        entry.name
        for grant in later
        for entry in grant.holders
        if grant.permission == Permission.DEPLOY
    }


def test_past_role_definitions_and_team_members_are_used(world):
    admin = factories.admin()
    role = create_role(
        slug="on-call",
        title="On call",
        permissions=["view_project", "deploy_to_environment"],
        by=admin,
    )
    team = create_team(slug="platform", name="Platform", by=admin)
    grant_membership(world.project, role=role, team=team, by=admin)
    add_team_member(team, world.vera, by=admin)
    joined = timezone.now()
    update_role(role, permissions=["view_project"], by=admin)
    changed = timezone.now()
    update_role(role, permissions=["view_project", "deploy_to_environment"], by=admin)
    remove_team_member(team, world.vera, by=admin)
    name = world.vera.display_name
    assert name in users_with(get_state_at(world, joined), Permission.DEPLOY)
    assert name not in users_with(get_state_at(world, changed), Permission.DEPLOY)
    assert name not in users_with(get_state_at(world), Permission.DEPLOY)


def test_user_has_no_permissions_while_deactivated(world):
    admin, tom = factories.admin(), world.tom
    deactivate_user(tom, by=admin)
    deactivated_at = timezone.now()
    reactivate_user(tom, by=admin)
    assert "Tom Becker" not in users_with(
        get_state_at(world, deactivated_at), Permission.APPROVE_CHANGE
    )
    assert "Tom Becker" in users_with(get_state_at(world), Permission.APPROVE_CHANGE)


def test_project_creator_is_admin_until_role_ends(world):
    admin = factories.admin()
    own = Membership.objects.get(user=admin, role__slug="project-admin")
    assert admin.display_name in users_with(get_state_at(world), Permission.MANAGE_MEMBERS)
    end_membership(own, by=admin)
    assert admin.display_name not in users_with(get_state_at(world), Permission.MANAGE_MEMBERS)


def test_current_permissions_match_has_permission(world):
    from catalog.models import User  # noqa: PLC0415 -- needs Django
    from catalog.permissions import has_permission  # noqa: PLC0415 -- needs Django

    factories.service_account(world.project)
    state = get_state_at(world)
    for permission in (Permission.APPROVE_CHANGE, Permission.DEPLOY, Permission.SUBMIT_CHANGE):
        expected = {
            user.display_name
            for user in User.objects.filter(is_superuser=False, kind__in=["person", "service"])
            if has_permission(user, permission, world.staging)
        }
        assert users_with(state, permission) - {factories.admin().display_name} == expected
    assert [entry.username for entry in state.administrators] == ["admin"]


# Invalid times and restricted users


def test_future_time_and_time_before_creation_are_rejected(world):
    with pytest.raises(InvalidInput, match="is in the future"):
        get_state_at(world, timezone.now() + timedelta(minutes=1))
    with pytest.raises(InvalidInput, match="payments/staging was created on"):
        get_state_at(world, timezone.now() - timedelta(days=1))


def test_point_in_time_state_requires_audit_permission(world):
    with pytest.raises(NotPermitted, match="you need permission to read the audit log of payments"):
        get_state_at(world, scope=AuditScope(is_global=False, projects=("credit",)))


def test_global_events_require_global_audit_permission(world):
    world.deployed()
    own, global_state = get_state_at(world, scope=PROJECT_SCOPE), get_state_at(world)
    assert global_state.decision.policy_published.is_readable
    assert not own.decision.policy_published.is_readable
    assert own.decision.rules_met.is_readable


def test_query_count_does_not_grow_with_history(world, django_assert_num_queries):
    world.deployed()
    with django_assert_num_queries(27):
        get_state_at(world)
    world.deployed(world.request(world.release(world.version(), world.version("worker"))))
    world.deployed()
    factories.member("dana", world.project, "release-manager")
    with django_assert_num_queries(27):
        get_state_at(world)


# Pages and API

PAGE = "/projects/payments/environments/staging/at/"
API = "/api/v1/projects/payments/environments/staging/at/"


def test_page_shows_state_with_links_to_events(world, as_):
    change_request = world.deployed()
    response = as_("audrey").get(PAGE)
    page = response.content.decode()
    assert response.status_code == 200
    for text in (change_request.release.version, "Tom Becker", "payments-standard v1"):
        assert text in page
    assert f"/audit/events/{Event.objects.get(type='releases.all_rules_met').pk}/" in page
    assert "restricted audit event" in page


@pytest.mark.parametrize(
    ("time", "message"),
    [
        ("2999-01-01T00:00", "is in the future"),
        ("1999-01-01T00:00", "was created on"),
        ("yesterday", "Enter a valid date, such as 2026-03-31"),
        ("0001-01-01T00:00", "was created on"),
    ],
)
def test_page_shows_error_for_invalid_time(world, as_, time, message):
    response = as_("audrey").get(PAGE, {"time": time})
    assert (response.status_code, message in response.content.decode()) == (422, True)


def test_form_redirects_to_environment_and_time(world, as_):
    client = as_("audrey")
    form = client.get("/audit/at/")
    assert "payments staging" in form.content.decode()
    response = client.get(
        "/audit/at/", {"environment": world.staging.pk, "time": "2026-03-03T14:05"}
    )
    assert response.url == f"{PAGE}?time=2026-03-03T14:05:00Z"
    credit = factories.project("credit")
    foreign = credit.environments.first()
    response = client.get("/audit/at/", {"environment": foreign.pk, "time": "2026-03-03T14:05"})
    assert response.status_code == 422


def test_api_returns_point_in_time_state(world, as_):
    change_request = world.deployed()
    response = as_("audrey").get(API, {"time": timezone.now().isoformat()})
    assert response.status_code == 200, response.json()
    body = response.json()
    assert body["release"] == change_request.release.version
    assert [item["artifact"] for item in body["runs"]] == ["payments-api"]
    assert {entry["name"] for entry in body["decision"]["signatures"]} == {
        "Tom Becker",
        "Sofia Marino",
    }
    assert body["decision"]["policy"]["policy"] == "payments-standard v1"
    assert body["decision"]["policy"]["proof"] is None  # The event belongs to no project.
    assert body["since"]["seal"] == "recorded"
    assert body["problems"] == []


@pytest.mark.parametrize(
    ("username", "time", "status"),
    [
        ("audrey", "2999-01-01T00:00:00Z", 400),
        ("audrey", "", 400),
        ("audrey", "tomorrow", 400),
        ("audrey", "2026-13-01T00:00:00Z", 400),
        ("audrey", "0001-01-01T00:00:00+14:00", 400),
        ("tom", "2026-03-03T14:05:00Z", 403),
        ("olga", "2026-03-03T14:05:00Z", 404),
    ],
)
def test_api_rejects_invalid_time_or_missing_permission(world, as_, username, time, status):
    response = as_(username).get(API, {"time": time})
    assert (response.status_code, response.json()["status"]) == (status, status)


@pytest.mark.parametrize(("username", "status"), [("tom", 403), ("olga", 404)])
def test_page_requires_audit_permission(world, as_, username, status):
    assert as_(username).get(PAGE).status_code == status


def test_reading_state_writes_no_rows(world):
    world.deployed()
    counts = [model.objects.count() for model in (Event, ChangeRequest, Deployment, Role)]
    get_state_at(world)
    assert counts == [model.objects.count() for model in (Event, ChangeRequest, Deployment, Role)]
