"""Stop watching the inputs that only 0.5.0 read. Later versions read them from change records."""

from typing import Any

from django.db import migrations

from catalog.derived.triggers import mark_stale

REQUEST_COLUMNS = [
    "number", "project_id", "environment_id", "release_id", "kind", "reason", "requested_by_id",
    "requested_at", "state", "state_since", "policy_version_id", "statement_id", "rules", "running",
    "notices", "unknown_authors", "deployed_at", "takes_back_id", "imported", "report_only", "tests",
    "code_review",
]  # fmt: skip
CONTRIBUTORS = mark_stale(
    "change",
    source="releases_contributor",
    keys="SELECT {row}.change_request_id",
    columns=["change_request_id", "person_id", "may_approve"],
)


def remove_columns(
    table_name: str, removed: set[str], *, columns: list[str], **trigger: Any
) -> migrations.RunSQL:
    remaining = [column for column in columns if column not in removed]
    return migrations.RunSQL(
        mark_stale(table_name, columns=remaining, **trigger).sql,
        mark_stale(table_name, columns=columns, **trigger).sql,
    )


class Migration(migrations.Migration):
    atomic = False

    dependencies = [("assurance", "0010_author_statement_trigger")]

    operations = [
        remove_columns(
            "change",
            {"rules", "running", "unknown_authors", "tests", "code_review"},
            source="releases_changerequest",
            keys="SELECT {row}.number",
            columns=REQUEST_COLUMNS,
        ),
        remove_columns(
            "change_project",
            {"position"},
            source="catalog_environment",
            keys="SELECT {row}.project_id",
            columns=["project_id", "tier", "position", "created_at", "retired_at"],
        ),
        migrations.RunSQL(
            "DROP FUNCTION IF EXISTS releases_contributor_marks_change CASCADE", CONTRIBUTORS.sql
        ),
    ]
