"""Whoever deploys to an environment may ask for the way back, also where the portal stood before."""

from importlib import import_module

import pytest
from django.apps import apps
from django.db import connection

from catalog.grants import sync_grants
from catalog.models import EnvironmentUserObjectPermission, Role
from catalog.permissions import Permission, has_permission
from tests import factories

MIGRATION = import_module("catalog.migrations.0007_operators_roll_back")


def run(step):
    with connection.schema_editor(atomic=False) as editor:
        step(apps, editor)


def held():
    rows = EnvironmentUserObjectPermission.objects.order_by("user_id", "permission_id", "pk")
    return list(rows.values_list("user_id", "permission_id", "content_object_id", "expires_at"))


def set_role(project, permissions):
    Role.objects.filter(slug="operator").update(permissions=permissions)
    sync_grants(project)


@pytest.fixture
def operated(db):
    """payments with an operator, and somebody who may ask for changes to staging only."""
    project = factories.project()
    factories.member("omar", project, "operator")
    asks = {"title": "Asks", "permissions": ["view_project", "submit_change"]}
    Role.objects.create(slug="asks", **asks)
    factories.member("tom", project, "asks", environments=[project.environments.first()])
    return project


def test_an_operator_may_ask_for_a_rollback(operated):
    omar = factories.person("omar")
    for environment in operated.environments.all():
        assert has_permission(omar, Permission.SUBMIT_CHANGE, environment)


def test_the_migration_gives_the_verb_to_whoever_holds_the_role_and_takes_it_back(operated):
    now = held()
    set_role(operated, sorted(MIGRATION.BEFORE))
    before = held()
    assert before != now
    run(MIGRATION.give)
    assert held() == now
    run(MIGRATION.take)
    assert held() == before


def test_a_role_that_somebody_edited_is_left_alone(operated):
    set_role(operated, ["view_project", "deploy_to_environment"])
    before = held()
    run(MIGRATION.give)
    assert Role.objects.get(slug="operator").permissions == [
        "view_project",
        "deploy_to_environment",
    ]
    assert held() == before
