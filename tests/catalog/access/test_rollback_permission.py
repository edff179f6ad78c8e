"""Operators can request rollbacks, also in upgraded installations."""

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


def list_grants():
    rows = EnvironmentUserObjectPermission.objects.order_by("user_id", "permission_id", "pk")
    return list(rows.values_list("user_id", "permission_id", "content_object_id", "expires_at"))


def set_role(project, permissions):
    Role.objects.filter(slug="operator").update(permissions=permissions)
    sync_grants(project)


@pytest.fixture
def project_with_operator(db):
    """The payments project with an operator, and a user who can only submit requests to staging."""
    project = factories.project()
    factories.member("omar", project, "operator")
    fields = {"title": "Asks", "permissions": ["view_project", "submit_change"]}
    Role.objects.create(slug="asks", **fields)
    factories.member("tom", project, "asks", environments=[project.environments.first()])
    return project


def test_operator_can_request_rollback(project_with_operator):
    omar = factories.person("omar")
    for environment in project_with_operator.environments.all():
        assert has_permission(omar, Permission.SUBMIT_CHANGE, environment)


def test_migration_grants_permission_and_is_reversible(project_with_operator):
    current = list_grants()
    set_role(project_with_operator, sorted(MIGRATION.BEFORE))
    before = list_grants()
    assert before != current
    run(MIGRATION.give)
    assert list_grants() == current
    run(MIGRATION.take)
    assert list_grants() == before


def test_migration_skips_edited_role(project_with_operator):
    set_role(project_with_operator, ["view_project", "deploy_to_environment"])
    before = list_grants()
    run(MIGRATION.give)
    assert Role.objects.get(slug="operator").permissions == [
        "view_project",
        "deploy_to_environment",
    ]
    assert list_grants() == before
