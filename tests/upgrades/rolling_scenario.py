"""A change that passes back and forth between the previous release and the current code."""

from datetime import timedelta
from io import StringIO

from django.core.management import call_command
from django.utils import timezone
from rest_framework.test import APIClient

from catalog.models import (
    ApiToken,
    EnvironmentUserObjectPermission,
    ProjectUserObjectPermission,
    User,
    get_system_user,
)
from catalog.tasks import sweep_memberships
from models_registry.actions.lease import claim_sync_lease, release_sync_lease
from models_registry.actions.record_deletions import mark_versions_deleted
from models_registry.models import RegisteredModel
from releases.models import LiftedBlock, Release
from tests import factories
from tests.e2e.api_client import ApiClient
from tests.support.api_scenario import JUNIT, POLICY
from tests.support.wait import wait_for
from tests.upgrades.schema_changes import RESTORED_PERMISSIONS

PROJECT = "projects/rolling/"
ENVIRONMENT = f"{PROJECT}environments/test/"
MEMBERS = {"priya": "release-manager", "sofia": "security", "tom": "developer"}


def issue_token(username: str) -> str:
    call_command("issue_token", username, stdout=(output := StringIO()))
    return output.getvalue().split()[-1]


def connect_to_current(username: str) -> APIClient:
    return APIClient(headers={"Authorization": f"Bearer {issue_token(username)}"})


def create_project(admin: ApiClient) -> None:
    admin.post("projects/", {"slug": "rolling", "name": "Rolling", "risk_tier": "low"})
    admin.post(f"{PROJECT}environments/", {"name": "test", "tier": "development"})
    for username, role in MEMBERS.items():
        admin.post(f"{PROJECT}members/", {"user": username, "role": role})
    admin.put(f"{ENVIRONMENT}target/", {"executor": "manual"})
    admin.post("policies/", {"name": "rolling"})
    admin.post("policies/rolling/versions/", POLICY)
    admin.post("policies/rolling/versions/1/publish/", status=200)
    admin.put(f"{ENVIRONMENT}policy/", {"policy": "rolling", "version": 1})


def prepare_change(engineer: ApiClient, label: str, **source) -> dict:
    """Register an image, upload a report, and return the body of a request to deploy it."""
    image = {"artifact": "api", "kind": "image", "version": label, "digest": f"sha256:{label * 64}"}
    source["authors"] = [{"email": User.objects.get(username="tom").email}]
    image |= {"uri": "example.com/api", "source": source}
    version = engineer.post(f"{PROJECT}artifact-versions/", image)
    engineer.upload(f"artifact-versions/{version['id']}/evidence/", "junit", JUNIT)
    contents = {"version": label, "artifact_versions": [version["id"]]}
    release = engineer.post(f"{PROJECT}releases/", contents)
    return {"release": release["id"], "environment": "test", "reason": "During the upgrade."}


def submit_change(engineer: ApiClient) -> str:
    """Return the path of a request that awaits approval."""
    body = prepare_change(engineer, "1")
    path = f"change-requests/{engineer.post(f'{PROJECT}change-requests/', body)['number']}/"
    wait_for_state(engineer, path, "awaiting_approval")
    return path


def approve_in_both(path: str, *, old: ApiClient, new: APIClient) -> None:
    """Both versions compute the same approval statement, so each approval counts in the other."""
    approval = {"statement_digest": old.get(path)["statement_digest"], "comment": "Read it."}
    response = new.post(f"/api/v1/{path}approve/", approval)
    assert response.status_code == 200, response.content
    old.post(f"{path}approve/", approval, status=200)


def change_members_beside_on_call(*, old: ApiClient, new: APIClient) -> None:
    """The previous release deletes the grants that it does not know, until the next sweep."""
    engineer = factories.person("noor")
    response = new.post(f"/api/v1/{PROJECT}members/", {"user": "noor", "role": "on-call"})
    assert response.status_code == 201, response.content
    assert _get_restorable_grants(engineer) == RESTORED_PERMISSIONS

    old.post(f"{PROJECT}members/", {"user": "tom", "role": "viewer"})
    assert _get_restorable_grants(engineer) == set()
    sweep_memberships()
    assert _get_restorable_grants(engineer) == RESTORED_PERMISSIONS
    on_call = connect_to_current("noor")
    for action in ("lock", "unlock"):
        result = on_call.post(f"/api/v1/{ENVIRONMENT}{action}/", {"reason": "An incident."})
        assert result.status_code < 300, result.content

    assert old.http.delete(f"members/{response.json()['id']}/").is_success
    sweep_memberships()
    assert _get_restorable_grants(engineer) == set()


def _get_restorable_grants(user: User) -> set[str]:
    return RESTORED_PERMISSIONS & {
        grant.permission.codename
        for table in (ProjectUserObjectPermission, EnvironmentUserObjectPermission)
        for grant in table.objects.filter(user=user)
    }


def use_new_features(admin: APIClient) -> None:
    """Write the newest kinds of rows and audit events, which the previous release must tolerate."""
    stricter = POLICY | {"reauthentication": "passkey"}
    release = Release.objects.get(project__slug="rolling")
    expires_at = timezone.now() + timedelta(days=1)
    token = {"name": "Unconfirmed", "scopes": ["read"], "expires_at": expires_at}
    variable = {
        "artifact": "churn",
        "workload": "churn",
        "container": "app",
        "env_var": "MODEL_URI",
    }
    retirement = {"artifact": "worker", "reason": "Shut down."}
    responses = [
        admin.post("/api/v1/projects/ledger/environments/composed/retire-artifact/", retirement),
        admin.post("/api/v1/projects/churn/environments/staging/target/bindings/", variable),
        admin.post("/api/v1/policies/rolling/versions/", stricter),
        admin.post("/api/v1/policies/rolling/versions/2/publish/"),
        admin.put(f"/api/v1/{ENVIRONMENT}policy/", {"policy": "rolling", "version": 2}),
        admin.post(f"/api/v1/{PROJECT}secrets/", {"name": "chat", "value": "x" * 40, "hosts": []}),
        admin.patch(f"/api/v1/{ENVIRONMENT}", {"protected": True}),
        admin.patch(f"/api/v1/{ENVIRONMENT}", {"protected": False}),
        admin.post(f"/api/v1/{PROJECT}service-accounts/", {"username": "ci-rolling"}),
        admin.post("/api/v1/service-accounts/ci-rolling/tokens/", token),
        quarantine := admin.post(f"/api/v1/releases/{release.pk}/bar/", {"reason": "In doubt."}),
        admin.post(f"/api/v1/bars/{quarantine.json()['id']}/lift/", {"reason": "A false alarm."}),
    ]
    assert all(response.status_code < 300 for response in responses), [r.content for r in responses]
    assert not ApiToken.objects.get(name="Unconfirmed").is_confirmed
    assert LiftedBlock.objects.filter(quarantine=quarantine.json()["id"]).exists()
    _record_deletion_of_deployed_model()


def _record_deletion_of_deployed_model() -> None:
    model = RegisteredModel.objects.get(name="churn")
    registry = wait_for(lambda: claim_sync_lease(model.registry_id, holder="current"), 60)
    mark_versions_deleted(model, [2], holder="current", by=get_system_user())
    release_sync_lease(registry, holder="current")
    assert model.findings.get(kind="version_deleted").severity == "critical"


def wait_for_state(client: ApiClient, path: str, state: str) -> None:
    wait_for(lambda: client.get(path)["state"] == state, 90, every=0.3)


def activate_conditions(*, old: ApiClient, new: APIClient) -> None:
    """Require security for images, also in standard changes."""
    rule = {"name": "images", "roles": ["security"], "required": 1, "when": {"kinds": ["image"]}}
    new.post(
        "/api/v1/policies/rolling/versions/",
        POLICY | {"approvals": [rule], "standard": {"max_artifacts": 1}},
    )
    new.post("/api/v1/policies/rolling/versions/2/publish/")
    version = {"policy": "rolling", "version": 2}
    old.put(f"{ENVIRONMENT}policy/", version)
