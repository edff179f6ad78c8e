import pytest

from tests import factories


def test_team_members_can_be_added_and_removed(world):
    assert world.project
    admin = world.as_("admin")
    assert admin.post("/api/v1/teams/", {"slug": "crew", "name": "Crew"}).status_code == 201
    added = admin.post("/api/v1/teams/crew/members/", {"user": "tom"})
    assert added.json()["members"] == ["tom"]
    assert world.as_("vera").get("/api/v1/teams/crew/").json()["members"] == ["tom"]
    assert admin.post("/api/v1/teams/crew/members/", {"user": "tom"}).status_code == 409
    assert admin.delete("/api/v1/teams/crew/members/tom/").status_code == 204
    assert admin.delete("/api/v1/teams/crew/members/tom/").status_code == 404
    assert world.as_("vera").get("/api/v1/teams/?slug=crew").json()["results"][0]["members"] == []
    assert admin.post("/api/v1/teams/crew/members/", {"user": "nobody"}).status_code == 400
    assert admin.get("/api/v1/teams/none/").status_code == 404


@pytest.mark.parametrize(
    ("field", "value"),
    [("slug", "Crew"), ("slug", 1), ("name", ""), ("name", "x" * 101), ("lead", "tom")],
)
def test_invalid_team_field_is_named_in_errors(world, field, value):
    body = {"slug": "crew", "name": "Crew"} | {field: value}
    response = world.as_("admin").post("/api/v1/teams/", body)
    assert response.status_code == 400
    assert list(response.json()["errors"]) == [field]


def test_custom_role_grants_its_permissions(world):
    factories.person("nora")
    admin = world.as_("admin")
    body = {"slug": "reader", "title": "Reader", "permissions": ["view_project"]}
    created = admin.post("/api/v1/roles/", body)
    assert created.status_code == 201
    assert created.json()["built_in"] is False
    world.as_("admin").post(world.at("members/"), {"user": "nora", "role": "reader"})
    assert world.as_("nora").get(world.at()).status_code == 200
    changed = admin.patch("/api/v1/roles/reader/", {"permissions": ["view_project", "view_audit"]})
    assert changed.json()["permissions"] == ["view_project", "view_audit"]
    assert world.as_("nora").get("/api/v1/audit/events/?project=payments").status_code == 200


def test_a_built_in_role_does_not_change(world):
    response = world.as_("admin").patch("/api/v1/roles/viewer/", {"title": "King"})
    assert response.status_code == 409
    assert world.as_("admin").get("/api/v1/roles/viewer/").json()["title"] == "Viewer"
    rows = world.as_("admin").get("/api/v1/roles/?built_in=true&page_size=100").json()["results"]
    assert {"viewer", "ci", "security"} <= {row["slug"] for row in rows}


@pytest.mark.parametrize(
    ("field", "value", "error_key"),
    [
        ("slug", "Reader", "slug"),
        ("title", "", "title"),
        ("permissions", ["fly"], "permissions"),
        ("permissions", "view_project", "permissions"),
        ("permissions", [1], "permissions[0]"),
        ("description", "x" * 301, "description"),
        ("built_in", True, "built_in"),
    ],
)
def test_invalid_role_field_is_named_in_errors(world, field, value, error_key):
    body = {"slug": "reader", "title": "Reader", "permissions": ["view_project"]} | {field: value}
    response = world.as_("admin").post("/api/v1/roles/", body)
    assert response.status_code == 400, response.content
    assert list(response.json()["errors"]) == [error_key]
