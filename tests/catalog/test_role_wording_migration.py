"""The migration that rewords built-in roles and permission names."""

from importlib import import_module

import pytest
from django.apps import apps
from django.contrib.auth.models import Permission

from catalog.models import Role

migration = import_module("catalog.migrations.0022_reword_roles_and_permissions")


@pytest.mark.django_db
def test_migration_rewords_only_unmodified_text():
    migration.backwards(apps, None)
    assert Role.objects.get(slug="security").description == "Signs for security."
    assert Permission.objects.get(codename="seal_release").name == "Seal releases"
    Role.objects.filter(slug="viewer").update(description="Edited locally.")

    migration.forwards(apps, None)

    assert Role.objects.get(slug="security").description == "Approves changes for security."
    assert Permission.objects.get(codename="seal_release").name == "Create releases"
    assert Role.objects.get(slug="viewer").description == "Edited locally."
