"""The migration that adds the model card permission to existing installations."""

from importlib import import_module

import pytest
from django.apps import apps
from django.db import connection

from catalog.models import ProjectUserObjectPermission, Role
from catalog.permissions import Permission, has_permission
from tests import factories


@pytest.mark.parametrize(("role", "gets"), [("data-scientist", True), ("developer", False)])
def test_migration_grants_permission_to_existing_role_members(role, gets, db):
    project = factories.project()
    person = factories.member("mei", project, role)
    codename = Permission.EDIT_MODEL_CARD.codename
    for stored_role in Role.objects.all():
        stored_role.permissions = [name for name in stored_role.permissions if name != codename]
        stored_role.save()
    ProjectUserObjectPermission.objects.filter(permission__codename=codename).delete()
    assert not has_permission(person, Permission.EDIT_MODEL_CARD, project)

    migration = import_module("catalog.migrations.0004_who_writes_model_cards")
    with connection.schema_editor(atomic=False) as editor:
        for _ in range(2):
            migration.add(apps, editor)
    assert has_permission(person, Permission.EDIT_MODEL_CARD, project) == gets
    assert (codename in Role.objects.get(slug=role).permissions) == gets
