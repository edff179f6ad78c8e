import pytest

from audit.models import Event
from tests import factories


def test_release_digest_depends_only_on_content(world):
    api, web = world.version(), world.version(artifact="payments-web")
    release = world.release(web, api)
    assert [item["artifact"] for item in release["items"]] == ["payments-api", "payments-web"]
    assert release["items"][0] == {
        "id": api["id"],
        "artifact": "payments-api",
        "kind": "image",
        "version": api["version"],
        "digest": api["digest"],
        "file_name": "",
        "uri": api["uri"],
    }
    other = world.release(api, web)
    assert other["content_digest"] == release["content_digest"]
    assert world.as_("vera").get(f"/api/v1/releases/{release['id']}/").json() == release
    assert world.as_("olga").get(f"/api/v1/releases/{release['id']}/").status_code == 404


def test_releases_are_listed_newest_first(world):
    first, second = world.release(), world.release()
    rows = world.as_("vera").get(world.at("releases/")).json()["results"]
    assert [row["id"] for row in rows] == [second["id"], first["id"]]
    filtered = (
        world.as_("vera").get(world.at(f"releases/?version={first['version']}")).json()["results"]
    )
    assert [row["id"] for row in filtered] == [first["id"]]


def test_creating_same_release_again_returns_existing_one(world):
    release = world.release()
    body = {"version": release["version"], "artifact_versions": [release["items"][0]["id"]]}
    before = Event.objects.count()
    response = world.ci.post(world.at("releases/"), {**body, "notes": "written anew"})
    assert (response.status_code, response.json()) == (200, release)
    assert Event.objects.count() == before


def test_release_version_cannot_be_reused_for_other_content(world):
    release, other = world.release(), world.version()
    body = {"version": release["version"], "artifact_versions": [other["id"]]}
    response = world.ci.post(world.at("releases/"), body)
    assert (response.status_code, response.json()["code"]) == (409, "already_exists")
    assert "with different content" in response.json()["detail"]


def test_release_cannot_include_artifact_of_another_project(world):
    foreign = factories.version(world.other_project, "lending-api")
    body = {"version": "9", "artifact_versions": [foreign.pk]}
    response = world.ci.post(world.at("releases/"), body)
    assert response.status_code == 400
    assert "artifact_versions" in response.json()["errors"]


@pytest.mark.parametrize(
    ("field", "value", "error_key"),
    [
        ("version", "", "version"),
        ("version", "-x-", "version"),
        ("version", "x" * 129, "version"),
        ("version", 1, "version"),
        ("artifact_versions", [], "artifact_versions"),
        ("artifact_versions", ["1"], "artifact_versions[0]"),
        ("artifact_versions", [1.0], "artifact_versions[0]"),
        ("artifact_versions", [-1], "artifact_versions[0]"),
        ("artifact_versions", [2**64], "artifact_versions[0]"),
        ("artifact_versions", [999_999], "artifact_versions"),
        ("artifact_versions", {"id": 1}, "artifact_versions"),
        ("artifact_versions", list(range(1, 300)), "artifact_versions"),
        ("notes", "x" * 20_001, "notes"),
        ("notes", 1, "notes"),
        ("sealed_by", "me", "sealed_by"),
    ],
)
def test_invalid_field_is_named_in_errors(world, field, value, error_key):
    body = {"version": "9", "artifact_versions": [world.version()["id"]]}
    response = world.ci.post(world.at("releases/"), body | {field: value})
    assert response.status_code == 400
    assert list(response.json()["errors"]) == [error_key]


def test_listed_releases_equal_the_serialized_ones(world):
    world.policy(approvals=[])
    releases = [world.release(tested=False) for _ in range(3)]
    for path in (
        f"releases/{releases[0]['id']}",
        f"artifact-versions/{releases[1]['items'][0]['id']}",
    ):
        assert world.as_("sofia").post(f"/api/v1/{path}/bar/", {"reason": "Bad"}).status_code == 201
    rows = world.ci.get(world.at("releases/")).json()["results"]
    assert [row["barred"] for row in rows] == [False, True, True]
    for row in rows:
        details = world.ci.get(f"/api/v1/releases/{row['id']}/").json()
        assert row == {key: details[key] for key in details.keys() - {"notes", "items"}}
        for name in ("version", "content_digest"):
            assert world.ci.get(world.at(f"releases/?{name}={row[name]}")).json()["results"] == [
                row
            ]
