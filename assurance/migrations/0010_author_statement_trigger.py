"""Correct a change's record when a second person confirms an added author."""

from typing import Any

from django.db import migrations

from catalog.derived.triggers import mark_stale


def mark_versions(*more: str) -> Any:
    return mark_stale(
        "change_version",
        source="catalog_artifactversion",
        keys="SELECT {row}.id",
        columns=["authors", "authors_named_by", "registered_at", *more],
        on_insert=False,
    ).sql


class Migration(migrations.Migration):
    atomic = False

    dependencies = [("assurance", "0009_correction_triggers"), ("catalog", "0052_author_statements")]

    operations = [migrations.RunSQL(mark_versions("author_statements"), mark_versions())]
