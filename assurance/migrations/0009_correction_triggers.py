"""Mark a change's stored rows as stale when its record is corrected, or an address is verified."""

from typing import Any

from django.db import migrations

from catalog.derived.triggers import mark_stale


def mark_names(*columns: str) -> Any:
    keys = "SELECT hashtext(lower({row}.email)) WHERE {row}.email <> ''"
    return mark_stale("change_name", source="catalog_user", keys=keys, columns=columns).sql


class Migration(migrations.Migration):
    atomic = False

    dependencies = [("assurance", "0008_change_records"), ("releases", "0059_change_records")]

    operations = [
        mark_stale(
            "change",
            source="releases_recordcorrection",
            keys="SELECT {row}.record_id",
            columns=["record_id", "position", "result"],
        ),
        migrations.RunSQL(mark_names("email", "joined_by_copied_link"), mark_names("email")),
    ]
