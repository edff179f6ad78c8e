"""Add inputs of the stored inventory, and copy the time of earlier deployments without a release."""

from functools import partial

from django.db import migrations

from catalog.derived.triggers import mark_stale

on_change = partial(
    mark_stale,
    "inventory",
    keys="SELECT project_id FROM catalog_environment WHERE id = {row}.environment_id",
)
TARGET_COLUMNS = ["executor", "cluster_id"]

COPY_UNREGISTERED = """
UPDATE deployments_target SET unregistered_at = last.at FROM (
    SELECT stream, max(recorded_at) AS at FROM audit_event
    WHERE type = 'deployments.report_only_unregistered' GROUP BY stream
) last WHERE last.stream = 'environment/' || environment_id
"""


class Migration(migrations.Migration):
    atomic = False  # lock one table at a time, because the previous version keeps writing

    dependencies = [
        ("deployments", "0027_snapshot_sources"),
        ("releases", "0064_artifact_retirement"),
    ]

    operations = [
        on_change(source="releases_artifactretirement", columns=["artifact_id", "retired_at"]),
        migrations.RunSQL(
            on_change(
                source="deployments_target", columns=[*TARGET_COLUMNS, "unregistered_at"]
            ).sql,
            on_change(source="deployments_target", columns=TARGET_COLUMNS).sql,
        ),
        migrations.RunSQL(COPY_UNREGISTERED, migrations.RunSQL.noop),
    ]
