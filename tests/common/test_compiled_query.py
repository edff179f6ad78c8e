"""A compiled query returns what its queryset would."""

import pytest
from django.db.models import F
from django.utils import timezone

from catalog.models import ArtifactVersion, Environment, Membership, User
from common.db.compiled_query import compiled_query, compiled_values
from tests import factories

pytestmark = pytest.mark.core


def describe(row):
    return row and {key: value for key, value in vars(row).items() if key != "_state"}


def test_rows_equal_those_of_the_queryset(cached_payments, django_assert_num_queries):
    def find(project, usernames):
        rows = Membership.objects.filter(project=project, user__username__in=usernames)
        return rows.annotate(granted=F("role__permissions")).order_by("pk")

    load = compiled_query("user", "team", "role", "project", "project__created_by")(find)
    with django_assert_num_queries(1):
        rows = load(cached_payments.pk, usernames=["tom", "sofia", "' OR true --"])
        related = [(row.user, row.team, row.role, row.project.created_by) for row in rows]
    expected = list(find(cached_payments.pk, ["tom", "sofia"]))
    assert len(rows) == 2
    assert list(map(describe, rows)) == list(map(describe, expected))
    for loaded, row in zip(related, expected, strict=True):
        wanted = (row.user, row.team, row.role, row.project.created_by)
        assert list(map(describe, loaded)) == list(map(describe, wanted))
    assert load(cached_payments.pk, []) == []


def test_json_columns_and_percent_signs_in_constants(cached_payments):
    version = factories.version(cached_payments)
    load = compiled_query()(lambda pk: ArtifactVersion.objects.filter(pk=pk, uri__contains="api"))
    [row] = load(version.pk)
    assert describe(row) == describe(ArtifactVersion.objects.get(pk=version.pk))
    assert row.authors[0]["email"] == "wanda@example.com"


def test_values_equal_those_of_the_queryset(cached_payments):
    def find(project, usernames):
        rows = Membership.objects.filter(project=project, user__username__in=usernames)
        return rows.order_by("pk").values_list("user__username", "role__permissions", "created_at")

    rows = compiled_values(find)(cached_payments.pk, usernames=["tom", "sofia"])
    assert len(rows) == 2
    assert rows == list(find(cached_payments.pk, ["tom", "sofia"]))


def test_current_time_cannot_be_compiled_in(db):
    load = compiled_query()(lambda: User.objects.filter(date_joined__lt=timezone.now()))
    with pytest.raises(TypeError, match="must take the current time as an argument"):
        load()


def test_missing_reverse_one_to_one_relation_needs_no_query(
    cached_payments, django_assert_num_queries
):
    load = compiled_query("target")(lambda pk: Environment.objects.filter(project=pk))
    with django_assert_num_queries(1):
        found = {row.pk: hasattr(row, "target") for row in load(cached_payments.pk)}
    assert found == {row.pk: hasattr(row, "target") for row in cached_payments.environments.all()}
    assert False in found.values()


@pytest.mark.parametrize(
    "condition",
    [
        lambda value: value,
        lambda value: value == "all",
        lambda value: value != "all",
        lambda value: value > 0,
        lambda value: value in {"all", "any"},
        lambda value: "all" in value,
        lambda value: len(value) > 1,
        lambda value: f"{value}" == "all",
    ],
    ids=["truth", "equal", "not equal", "order", "in a set", "contains", "length", "text"],
)
@pytest.mark.parametrize("compile_query", [compiled_query(), compiled_values])
def test_branching_on_an_argument_is_rejected(db, compile_query, condition):
    def find(name):
        users = User.objects.filter(username=name)
        return users if condition(name) else users.filter(is_active=True)

    with pytest.raises(TypeError, match="find is compiled once, so it cannot branch on 'name'"):
        compile_query(find)("tom")


def test_argument_that_only_selects_a_branch_is_rejected(db):
    def find(flag):
        return User.objects.filter(is_active=True) if flag is False else User.objects.all()

    with pytest.raises(TypeError, match="cannot branch on 'flag'"):
        compiled_query()(find)(flag=False)


@pytest.mark.parametrize("compile_query", [compiled_query(), compiled_values])
def test_none_is_rejected(db, compile_query):
    load = compile_query(lambda team: Membership.objects.filter(team=team))
    with pytest.raises(TypeError, match="'team' cannot be None"):
        load(None)


def test_branching_on_the_type_of_an_argument_is_rejected(db):
    def find(key):
        return (
            User.objects.filter(pk=key) if isinstance(key, int) else User.objects.filter(email=key)
        )

    with pytest.raises(TypeError, match="find is compiled once, so it cannot branch"):
        compiled_query()(find)(1)


def test_default_value_is_rejected(db):
    with pytest.raises(TypeError, match="cannot have defaults"):
        compiled_query()(lambda team=None: Membership.objects.filter(team=team))()


def test_none_in_a_list_is_ignored_as_in_the_orm(cached_payments):
    def find(usernames):
        return User.objects.exclude(username__in=usernames).order_by("pk")

    assert compiled_query()(find)(["tom", None]) == list(find(["tom", None])) != []


def test_only_limits_the_columns_as_in_the_orm(cached_payments):
    def find():
        return Membership.objects.only("user__username", "role").order_by("pk")

    rows = compiled_query("user", "role")(find)()
    assert list(map(describe, rows)) == list(map(describe, find().select_related("user", "role")))
    assert "email" in rows[0].user.get_deferred_fields()
