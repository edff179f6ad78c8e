from datetime import timedelta

import pytest
from django.utils import timezone

from catalog.actions.create_team import create_team
from catalog.models import Membership
from tests import factories


def assign_role(world, username="oskar", **body):
    return world.as_(username).post(world.at("members/"), {"role": "viewer"} | body)


@pytest.fixture
def newcomer(world):
    assert world.project
    factories.person("nora")
    return "nora"


def test_assigning_and_removing_role_take_effect_immediately(world, newcomer):
    assert world.as_(newcomer).get(world.at()).status_code == 404
    created = assign_role(world, user=newcomer)
    assert created.status_code == 201
    assert created.json()["user"] == newcomer
    assert created.json()["team"] is None
    assert world.as_(newcomer).get(world.at()).status_code == 200
    path = f"/api/v1/members/{created.json()['id']}/"
    assert world.as_("oskar").delete(path).status_code == 204
    assert world.as_(newcomer).get(world.at()).status_code == 404
    repeated = world.as_("oskar").delete(path)
    assert (repeated.status_code, repeated.json()["code"]) == (409, "wrong_moment")


def test_a_team_may_have_a_role_in_some_environments_until_a_date(world):
    assert world.project
    create_team(slug="crew", name="Crew", by=factories.admin())
    until = (timezone.now() + timedelta(days=30)).isoformat()
    created = assign_role(
        world, team="crew", role="developer", environments=["staging"], expires_at=until
    )
    assert created.status_code == 201
    assert created.json()["team"] == "crew"
    assert created.json()["environments"] == ["staging"]
    assert created.json()["expires_at"] is not None
    rows = world.as_("vera").get(world.at("members/?team=crew")).json()["results"]
    assert rows == [created.json()]


def test_members_are_found_by_user_and_role(world):
    rows = world.as_("vera").get(world.at("members/?user=tom&role=developer")).json()["results"]
    assert [(row["user"], row["role"]) for row in rows] == [("tom", "developer")]


def test_the_same_role_twice_is_409(world):
    assert assign_role(world, user="tom", role="developer").status_code == 409


def test_user_cannot_assign_role_to_self(world):
    assert assign_role(world, user="oskar", role="security").status_code == 403


@pytest.mark.parametrize(
    ("body", "error_key"),
    [
        ({}, "user"),
        ({"user": "nora", "team": "crew"}, "team"),
        ({"user": "nobody-at-all"}, "user"),
        ({"user": 7}, "user"),
        ({"team": "no-such-team"}, "team"),
        ({"user": "nora", "role": "king"}, "role"),
        ({"user": "nora", "role": None}, "role"),
        ({"user": "nora", "environments": ["moon"]}, "environments"),
        ({"user": "nora", "environments": "staging"}, "environments"),
        ({"user": "nora", "environments": [1]}, "environments[0]"),
        ({"user": "nora", "expires_at": "2020-01-01T00:00:00Z"}, "expires_at"),
        ({"user": "nora", "expires_at": "later"}, "expires_at"),
        ({"user": "nora", "since": "now"}, "since"),
    ],
)
def test_invalid_field_is_named_in_errors(world, newcomer, body, error_key):
    before = Membership.objects.count()
    response = assign_role(world, **body)
    assert response.status_code == 400, response.content
    assert list(response.json()["errors"]) == [error_key]
    assert Membership.objects.count() == before


def test_membership_of_another_project_returns_404(world):
    factories.member("vera", world.other_project)
    foreign = Membership.objects.get(project=world.other_project, user__username="vera")
    assert world.as_("oskar").delete(f"/api/v1/members/{foreign.pk}/").status_code == 404
