"""Projects and their promotion paths."""

import pytest

from audit.models import Event
from catalog.actions.create_environment import create_environment
from catalog.actions.create_project import create_project
from catalog.actions.set_global_permissions import set_global_permissions
from catalog.actions.update_environment import update_environment
from catalog.actions.update_project import update_project
from catalog.errors import AlreadyExists, InvalidInput, NotPermitted
from catalog.models import Membership, Project, get_system_user
from catalog.permissions import Permission, has_permission

VALID_FIELDS = {"slug": "ledger", "name": "Ledger", "risk_tier": "low"}


@pytest.fixture
def priya(make, admin):
    """A user with the add_project permission who is not a superuser."""
    return set_global_permissions(make.person("priya"), permissions=["add_project"], by=admin)


def test_project_creator_becomes_admin_without_approval_rights(priya, events):
    project = create_project(**VALID_FIELDS, by=priya)
    create_environment(project, name="staging", tier="staging", by=priya)
    assert Membership.objects.get(project=project).role.slug == "project-admin"
    assert has_permission(priya, Permission.MANAGE_MEMBERS, project)
    assert not has_permission(priya, Permission.APPROVE_CHANGE, project.environments.get())
    assert events() == [
        "Priya Raman created the project ledger (risk tier: low).",
        "Priya Raman added the environment ledger/staging (staging) at position 1.",
    ]


def test_system_account_creates_project_without_membership(db):
    project = create_project(**VALID_FIELDS, by=get_system_user())
    assert not project.memberships.exists()


def test_creating_project_requires_add_project(make):
    with pytest.raises(NotPermitted, match="create projects"):
        create_project(**VALID_FIELDS, by=make.person("tom"))
    assert not Project.objects.exists()


def test_project_slug_is_unique(priya):
    create_project(**VALID_FIELDS, by=priya)
    with pytest.raises(AlreadyExists) as error:
        create_project(**VALID_FIELDS, by=priya)
    assert list(error.value.fields) == ["slug"]
    assert "Choose another slug" in error.value.message


INVALID_FIELDS = [
    ("slug", ""),
    ("slug", "Ledger"),
    ("slug", "-ledger"),
    ("slug", "ledger\n"),
    ("slug", "l" * 64),
    ("slug", 7),
    ("slug", None),
    ("slug", ["ledger"]),
    ("slug", "led\x00ger"),
    ("name", ""),
    ("name", "n" * 101),
    ("name", "half a \ud83d"),
    ("name", {"en": "Ledger"}),
    ("risk_tier", "none"),
    ("risk_tier", True),
    ("description", "d" * 2001),
    ("description", "nul\x00"),
]


@pytest.mark.parametrize(("field", "value"), INVALID_FIELDS, ids=lambda value: repr(value)[:20])
def test_invalid_project_field_is_reported(priya, field, value):
    with pytest.raises(InvalidInput) as error:
        create_project(**{**VALID_FIELDS, field: value}, by=priya)
    assert list(error.value.fields) == [field]
    assert not Project.objects.exists()


def test_all_invalid_fields_are_reported_together(priya):
    with pytest.raises(InvalidInput) as error:
        create_project(slug="A B", name="", risk_tier="x", by=priya)
    assert list(error.value.fields) == ["slug", "name", "risk_tier"]


@pytest.mark.django_db(transaction=True)
def test_concurrent_creation_with_same_slug_creates_one_project(make, at_once):
    admin = make.admin()

    def create():
        return create_project(**VALID_FIELDS, by=admin)

    results = at_once(create, create, create)
    assert sorted(type(r).__name__ for r in results) == ["AlreadyExists"] * 2 + ["Project"]
    assert Event.objects.filter(type="catalog.project_created").count() == 1


def test_project_update_records_changed_fields(project, oskar, events):
    changed = update_project(project, name="Payments API", risk_tier="critical", by=oskar)
    assert (changed.name, changed.risk_tier) == ("Payments API", "critical")
    assert events() == [
        (
            "Oskar Lind changed the project payments: name from Payments to Payments API, "
            "risk tier from high to critical."
        )
    ]


def test_no_op_project_update_records_no_event(project, oskar, events):
    update_project(project, name=project.name, by=oskar)
    update_project(project, by=oskar)
    assert events() == []


def test_invalid_project_update_changes_nothing(project, oskar, events):
    with pytest.raises(InvalidInput):
        update_project(project, name="Fine", risk_tier="x", by=oskar)
    assert Project.objects.get().name == "Payments"
    assert events() == []


def test_changing_project_requires_manage_project(make, project):
    tom = make.member("tom", project)
    staging = project.environments.first()
    with pytest.raises(NotPermitted, match="change settings"):
        update_project(project, name="Mine", by=tom)
    with pytest.raises(NotPermitted):
        create_environment(project, name="mine", tier="testing", by=tom)
    with pytest.raises(NotPermitted):
        update_environment(staging, tier="development", by=tom)


def test_new_environment_is_last_by_default(project, oskar):
    assert create_environment(project, name="canary", tier="production", by=oskar).position == 3
    first = create_environment(project, name="dev", tier="development", position=0, by=oskar)
    assert first.position == 0


@pytest.mark.parametrize(
    ("field", "value", "error"),
    [
        ("name", "staging", AlreadyExists),
        ("name", "Staging 2", InvalidInput),
        ("tier", "prod", InvalidInput),
        ("position", 2, AlreadyExists),
        ("position", -1, InvalidInput),
        ("position", 1000, InvalidInput),
        ("position", 10**12, InvalidInput),
        ("position", "3", InvalidInput),
        ("position", True, InvalidInput),
    ],
)
def test_invalid_environment_field_is_reported(project, oskar, field, value, error):
    facts = {"name": "canary", "tier": "production", "position": 7, field: value}
    with pytest.raises(error) as raised:
        create_environment(project, **facts, by=oskar)
    assert list(raised.value.fields) == [field]


@pytest.fixture
def path(make):
    environments = [(name, "testing") for name in "abcd"]
    return make.project("path", environments=environments)


def order(project):
    return "".join(project.environments.order_by("position").values_list("name", flat=True))


@pytest.mark.parametrize(
    ("moved", "to", "result"),
    [("a", 3, "bcad"), ("d", 1, "dabc"), ("b", 3, "acbd"), ("c", 2, "acbd"), ("a", 9, "bcda")],
)
def test_moving_environment_shifts_the_others(path, admin, moved, to, result):
    environment = path.environments.get(name=moved)
    assert update_environment(environment, position=to, by=admin).position == to
    assert order(path) == result
    assert path.environments.get(name=moved).position == to


def test_moving_environment_records_new_path(path, admin, events):
    update_environment(path.environments.get(name="a"), position=3, tier="staging", by=admin)
    assert events() == [
        "Admin changed the environment path/a: tier from testing to staging, position from 1 to 3."
    ]
    assert Event.objects.latest("pk").facts["data"]["path"] == ["b", "c", "a", "d"]


def test_no_op_or_invalid_environment_update_records_no_event(path, admin, events):
    environment = path.environments.get(name="a")
    update_environment(environment, position=1, tier="testing", by=admin)
    with pytest.raises(InvalidInput):
        update_environment(environment, position=5000, by=admin)
    with pytest.raises(InvalidInput):
        update_environment(environment, position=40000, by=admin)
    assert events() == []
    assert order(path) == "abcd"
