import pytest

from catalog.models import User
from tests import factories

USERS = "/api/v1/people/"


def test_user_can_be_created_updated_deactivated_and_reactivated(world):
    admin = world.as_("admin")
    created = admin.post(
        USERS, {"username": "nora", "full_name": "Nora Berg", "email": "nora@example.com"}
    )
    assert created.status_code == 201
    assert created.json()["identities"][0]["value"] == "nora@example.com"
    path = f"{USERS}nora/"
    assert admin.patch(path, {"job_title": "Engineer"}).json()["job_title"] == "Engineer"
    assert admin.post(f"{path}deactivate/").json()["is_active"] is False
    assert admin.post(f"{path}reactivate/").json()["is_active"] is True
    assert not User.objects.get(username="nora").has_usable_password()


def test_token_of_deactivated_user_is_rejected(world):
    tom = world.as_("tom")
    assert tom.get("/api/v1/me/").status_code == 200
    world.as_("admin").post(f"{USERS}tom/deactivate/")
    assert tom.get("/api/v1/me/").status_code == 401


def test_personal_fields_are_visible_only_to_user_and_administrators(world):
    assert world.project
    get_tom_as = lambda viewer: world.as_(viewer).get(f"{USERS}tom/").json()  # noqa: E731 -- local helper
    assert get_tom_as("tom")["email"] == "tom@example.com"
    assert get_tom_as("admin")["email"] == "tom@example.com"
    assert get_tom_as("vera")["email"] is None
    assert get_tom_as("vera")["identities"] is None
    assert get_tom_as("vera")["portal_permissions"] is None
    assert "email" not in world.as_("vera").get(USERS).json()["results"][0]


def test_user_endpoint_excludes_service_accounts(world):
    name = world.service_account.user.username
    assert world.as_("admin").get(f"{USERS}{name}/").status_code == 404
    assert world.as_("admin").get(f"{USERS}gatehouse/").status_code == 404


def test_superuser_can_grant_global_permissions(world):
    assert world.project
    path = f"{USERS}tom/portal-permissions/"
    granted = world.as_("admin").put(path, {"permissions": ["add_project"]})
    assert granted.json()["portal_permissions"] == ["add_project"]
    assert world.as_("tom").get("/api/v1/me/").json()["portal_permissions"] == ["add_project"]
    response = world.as_("admin").put(path, {"permissions": ["fly"]})
    assert list(response.json()["errors"]) == ["permissions"]


def test_identity_belongs_to_one_user(world):
    assert world.project
    admin, body = world.as_("admin"), {"kind": "scm_login", "value": "tbecker"}
    created = admin.post(f"{USERS}tom/identities/", body)
    assert created.status_code == 201
    assert admin.post(f"{USERS}sofia/identities/", body).status_code == 409
    path = f"{USERS}tom/identities/{created.json()['id']}/"
    assert admin.delete(f"{USERS}sofia/identities/{created.json()['id']}/").status_code == 404
    assert admin.delete(path).status_code == 204
    assert admin.delete(path).status_code == 404


@pytest.mark.parametrize(
    ("field", "value"),
    [
        ("username", ""),
        ("username", "two words"),
        ("username", "x" * 151),
        ("username", 1),
        ("email", "no address"),
        ("email", "tom@example.com"),
        ("full_name", "x" * 151),
        ("job_title", ["a"]),
        ("password", "short"),
        ("password", "password1234"),
        ("is_superuser", True),
    ],
)
def test_invalid_user_field_is_named_in_errors(world, field, value):
    factories.person("tom")
    response = world.as_("admin").post(USERS, {"username": "nora"} | {field: value})
    assert response.status_code in {400, 409}, response.content
    assert list(response.json()["errors"]) == [field]
    assert not User.objects.filter(username="nora").exists()


@pytest.mark.parametrize(
    ("body", "error_key"),
    [
        ({"kind": "star_sign", "value": "x"}, "kind"),
        ({"kind": "email", "value": 3}, "value"),
        ({"kind": "scm_login", "value": "x" * 255}, "value"),
        ({"kind": "scm_login"}, "value"),
    ],
)
def test_invalid_identity_field_is_named_in_errors(world, body, error_key):
    factories.person("tom")
    response = world.as_("admin").post(f"{USERS}tom/identities/", body)
    assert response.status_code == 400, response.content
    assert list(response.json()["errors"]) == [error_key]


@pytest.mark.parametrize("name", ["no-such", "%00", "a%2Fb", "x" * 301, "%F0%9F%90%99"])
def test_unknown_username_returns_404(world, name):
    assert world.as_("admin").get(f"{USERS}{name}/").status_code == 404
