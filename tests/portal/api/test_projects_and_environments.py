import json

import pytest

from catalog.api.environments import EnvironmentSerializer
from deployments.models import Deployment, DeploymentState, DeploymentStep, StepState
from portal.api.renderers import OrjsonRenderer

PROJECTS = "/api/v1/projects/"


def test_a_project_is_created_read_changed_and_listed(world):
    admin = world.as_("admin")
    created = admin.post(PROJECTS, {"slug": "new", "name": "New", "risk_tier": "low"})
    assert created.status_code == 201
    path = f"{PROJECTS}new/"
    assert admin.get(path).json() == created.json()
    changed = admin.patch(path, {"risk_tier": "critical", "description": "Matters."})
    assert changed.json() == created.json() | {"risk_tier": "critical", "description": "Matters."}
    assert [
        row["slug"] for row in admin.get(f"{PROJECTS}?risk_tier=critical").json()["results"]
    ] == ["new"]


def test_duplicate_slug_returns_409_with_field(world):
    body = {"slug": world.project.slug, "name": "Again", "risk_tier": "low"}
    response = world.as_("admin").post(PROJECTS, body)
    assert (response.status_code, response.json()["code"]) == (409, "already_exists")
    assert list(response.json()["errors"]) == ["slug"]


def test_user_sees_only_projects_with_a_role(world):
    assert world.project and world.other_project

    def slugs(username):
        return [row["slug"] for row in world.as_(username).get(PROJECTS).json()["results"]]

    assert slugs("vera") == ["payments"]
    assert slugs("olga") == []
    assert slugs("admin") == ["lending", "payments"]
    assert world.as_("vera").get(f"{PROJECTS}lending/").status_code == 404


@pytest.mark.parametrize(
    ("field", "value"),
    [
        ("name", ""),
        ("name", 3),
        ("risk_tier", "none"),
        ("description", "x" * 2001),
        ("slug", "other"),
    ],
)
def test_invalid_project_field_is_named_in_errors(world, field, value):
    response = world.as_("oskar").patch(world.at(), {field: value})
    assert response.status_code == 400
    assert list(response.json()["errors"]) == [field]


def test_an_environment_is_added_listed_and_changed(world):
    oskar, path = world.as_("oskar"), world.at("environments/")
    created = oskar.post(path, {"name": "dev", "tier": "development"})
    assert created.status_code == 201
    assert created.json()["position"] == 3
    names = [row["name"] for row in world.as_("vera").get(path).json()["results"]]
    assert names == ["dev", "production", "staging"]
    changed = oskar.patch(world.at("environments/dev/"), {"position": 1, "tier": "testing"})
    assert (changed.json()["position"], changed.json()["tier"]) == (1, "testing")


@pytest.mark.parametrize(
    ("field", "value"),
    [
        ("name", "Dev"),
        ("name", "x" * 64),
        ("name", None),
        ("tier", "moon"),
        ("position", -1),
        ("position", "1"),
        ("position", 40_000),
        ("position", True),
        ("colour", "red"),
    ],
)
def test_invalid_environment_field_is_named_in_errors(world, field, value):
    body = {"name": "dev", "tier": "development", "position": 5} | {field: value}
    response = world.as_("oskar").post(world.at("environments/"), body)
    assert response.status_code == 400
    assert list(response.json()["errors"]) == [field]


@pytest.mark.parametrize(
    ("fields", "is_warned"),
    [({}, True), ({"protected": True}, False), ({"tier": "staging"}, False)],
)
def test_unprotected_production_environment_is_created_with_a_warning(world, fields, is_warned):
    body = {"name": "europe", "tier": "production"} | fields
    created = world.as_("oskar").post(world.at("environments/"), body).json()
    assert created["protected"] == fields.get("protected", False)
    assert ["europe is not protected" in text for text in created["warnings"]] == [True] * is_warned


def test_unprotected_environment_becomes_production_with_a_warning(world):
    client = world.as_("oskar")
    client.post(world.at("environments/"), {"name": "europe", "tier": "staging"})
    updated = client.patch(world.at("environments/europe/"), {"tier": "production"}).json()
    assert ["europe is not protected" in text for text in updated["warnings"]] == [True]


def test_duplicate_environment_name_or_position_returns_409(world):
    for body in [
        {"name": "staging", "tier": "staging"},
        {"name": "dev", "tier": "development", "position": 1},
    ]:
        response = world.as_("oskar").post(world.at("environments/"), body)
        assert response.status_code == 409, response.content


def test_new_environment_has_no_deployed_versions(world):
    response = world.as_("vera").get(world.at("environments/staging/")).json()
    assert (response["should_run"], response["runs"], response["release"]) == ([], [], None)
    assert world.as_("olga").get(world.at("environments/staging/")).status_code == 404
    assert world.as_("vera").get(world.at("environments/moon/")).status_code == 404


@pytest.mark.parametrize("verified", [True, False])
def test_live_state_lists_only_verified_versions(world, verified):
    from django.utils import timezone  # noqa: PLC0415 -- only here

    release = world.release()
    change_request = world.request(release)
    now = timezone.now()
    deployment = Deployment.objects.create(
        change_request_id=change_request["number"],
        environment=world.project.environments.get(name="staging"),
        state=DeploymentState.SUCCEEDED,
        give_up_at=now,
        lease_until=now,
        finished_at=now,
    )
    if verified:
        DeploymentStep.objects.create(
            deployment=deployment, position=1, verb="verify", title="Verify", state=StepState.DONE
        )
    response = world.as_("vera").get(world.at("environments/staging/")).json()
    item = release["items"][0]
    assert response["release"] == release["version"]
    assert response["change_request"] == change_request["number"]
    assert response["should_run"] == [
        {
            "artifact": item["artifact"],
            "kind": "image",
            "version": item["version"],
            "artifact_version": item["id"],
            "digest": item["digest"],
            "release": release["version"],
            "change_request": change_request["number"],
        }
    ]
    assert response["runs"] == (response["should_run"] if verified else [])


def test_listed_environments_equal_the_serialized_ones(world):
    environments = world.project.environments.order_by("-pk")
    environments.filter(name="staging").update(former_names=["staging", "qa"])
    expected = json.loads(
        OrjsonRenderer().render(EnvironmentSerializer(environments, many=True).data)
    )
    vera = world.as_("vera")
    assert vera.get(world.at("environments/")).json()["results"] == expected
    [staging] = vera.get(world.at("environments/?name=staging&tier=staging")).json()["results"]
    assert staging["former_names"] == ["qa"]
    assert vera.get(world.at("environments/?tier=moon")).status_code == 400
