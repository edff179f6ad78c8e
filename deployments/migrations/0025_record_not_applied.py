"""Record which items earlier deployments did not apply."""

from django.db import migrations

# A model whose alias was moved may have been loaded. The watcher reports a workload that names another.
RECORD_NOT_APPLIED = """
UPDATE releases_changerequest cr SET not_applied = skipped.artifacts
FROM (
    SELECT cr.number, array_agg(DISTINCT a.id) AS artifacts
    FROM deployments_deployment d
    JOIN releases_changerequest cr ON cr.number = d.change_request_id
    JOIN releases_releaseitem i ON i.release_id = cr.release_id
    JOIN catalog_artifactversion v ON v.id = i.artifact_version_id
    JOIN catalog_artifact a ON a.id = v.artifact_id
    WHERE d.state = 'succeeded' AND (
        SELECT bool_or(s.record -> 'skipped' ? a.name) OR a.kind <> 'image' AND NOT bool_or(
            s.record -> 'artifacts' ? a.name OR coalesce(s.record -> 'uncompared' ? a.name, false))
        FROM deployments_deploymentstep s WHERE s.deployment_id = d.id AND s.verb = 'verify'
    ) AND NOT EXISTS (
        SELECT FROM models_registry_aliasorder o
        JOIN models_registry_modelversion m ON m.id = o.version_id
        WHERE o.change_request = cr.number AND m.artifact_version_id = v.id
    )
    GROUP BY cr.number
) skipped
WHERE skipped.number = cr.number
"""


class Migration(migrations.Migration):
    dependencies = [
        ("deployments", "0024_model_bindings"),
        ("releases", "0053_not_applied"),
    ]

    operations = [
        migrations.RunSQL(RECORD_NOT_APPLIED, migrations.RunSQL.noop),
    ]
