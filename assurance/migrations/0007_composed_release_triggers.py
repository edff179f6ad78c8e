"""Also mark stored rows as stale when the origin of a composed release changes."""

from django.db import migrations

from catalog.derived.triggers import mark_stale


def add_column(column, *, columns, **trigger):
    return migrations.RunSQL(
        mark_stale("change_release", columns=[*columns, column], **trigger).sql,
        mark_stale("change_release", columns=columns, **trigger).sql,
    )


class Migration(migrations.Migration):
    atomic = False

    dependencies = [
        ("assurance", "0006_change_facts_triggers"),
        ("releases", "0054_composed_releases"),
    ]

    operations = [
        add_column(
            "base_id",
            source="releases_release",
            keys="SELECT {row}.id",
            columns=["sealed_by_id"],
            on_insert=False,
        ),
        add_column(
            "source_id",
            source="releases_releaseitem",
            keys="SELECT {row}.release_id",
            columns=["release_id", "artifact_version_id"],
        ),
    ]
