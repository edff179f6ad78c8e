"""Administration lists use keyset pagination and a constant number of queries."""

import pytest
from django.urls import reverse

from catalog.models import ApiToken, Membership, Role, ServiceAccount, Team, User
from tests import factories
from tests.releases.scenario import policy_document
from tests.support.cached_fixtures import cached_fixture

LISTS = [
    ("catalog:people", []),
    ("catalog:teams", []),
    ("catalog:roles", []),
    ("catalog:role", ["developer"]),
    ("catalog:team", ["team-000"]),
    ("catalog:project-members", ["payments"]),
    ("catalog:project-reach", ["payments"]),
    ("catalog:service-accounts", []),
    ("catalog:project-service-accounts", ["payments"]),
    ("catalog:service-account", ["bot-000"]),
    ("releases:policies", []),
    ("releases:policy", ["standard"]),
]


@cached_fixture
def many_objects(payments, policy):
    """More than one page of every kind of object."""
    from catalog.grants import sync_grants  # noqa: PLC0415 -- needs Django
    from common.canonical import canonical_digest  # noqa: PLC0415 -- needs Django
    from releases.models import Policy, PolicyVersion  # noqa: PLC0415 -- needs Django

    admin = factories.admin()
    numbers = range(60)
    users = User.objects.bulk_create(
        User(username=f"p-{n:03}", full_name=f"Person {n}", email=f"p{n}@crowd.example")
        for n in numbers
    )
    bots = User.objects.bulk_create(User(username=f"bot-{n:03}", kind="service") for n in numbers)
    ServiceAccount.objects.bulk_create(
        ServiceAccount(user=bot, project=payments, created_by=admin) for bot in bots
    )
    teams = Team.objects.bulk_create(Team(slug=f"team-{n:03}", name=f"Team {n}") for n in numbers)
    teams[0].members.set(users)
    Role.objects.bulk_create(
        Role(slug=f"role-{n:03}", title=f"Role {n}", permissions=["view_project"]) for n in numbers
    )
    developer = Role.objects.get(slug="developer")
    Membership.objects.bulk_create(
        Membership(project=payments, user=user, role=developer, created_by=admin) for user in users
    )
    sync_grants(payments)
    ApiToken.objects.bulk_create(
        ApiToken(
            user=bots[0],
            name=f"t{n}",
            prefix="gh_x",
            digest=f"{n:064}",
            scopes=["read"],
            created_by=admin,
            expires_at="2099-01-01T00:00:00Z",
        )
        for n in numbers
    )
    Policy.objects.bulk_create(
        Policy(name=f"policy-{n:03}", title=f"Policy {n}", created_by=admin) for n in numbers
    )
    document = policy_document()
    PolicyVersion.objects.bulk_create(
        PolicyVersion(
            policy=policy,
            number=10 + n,
            document=document,
            digest=canonical_digest(document),
            state="published",
            created_by=admin,
            published_by=admin,
            published_at="2026-01-01T00:00:00Z",
        )
        for n in numbers
    )
    return payments


def test_long_lists_are_paginated_with_bounded_queries(
    many_objects, browse, django_assert_max_num_queries
):
    client = browse("admin")
    client.get("/")
    for name, args in LISTS:
        url = reverse(name, args=args)
        with django_assert_max_num_queries(12):
            first = client.get(url).content.decode()
        assert "after=" in first, name
        assert "before=" not in first, name
        cursor = first.partition("after=")[2].partition('"')[0]
        second = client.get(f"{url}?after={cursor}").content.decode()
        assert "before=" in second, name


@pytest.mark.slow
def test_invalid_cursor_does_not_cause_an_error(many_objects, browse):
    client = browse("admin")
    for name, args in LISTS:
        for query in ("after=", "after=%00", "before=%ff", "after=x&before=y", "before=zzz"):
            response = client.get(f"{reverse(name, args=args)}?{query}")
            assert (name, query, response.status_code) == (name, query, 200)
