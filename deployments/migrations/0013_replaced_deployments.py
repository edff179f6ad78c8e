from django.db import migrations, models

# A deployment is replaced once each of its artifacts has arrived again: on a workload, where it ever had one.
# What stays unmarked here is still read, and is marked by the next deployment that succeeds there.
MARK = """
WITH item AS (
    SELECT d.id, d.environment_id, v.artifact_id, d.state = 'succeeded' AS arrived,
        a.kind = 'image' OR EXISTS (
            SELECT FROM deployments_deploymentstep s
            WHERE s.deployment_id = d.id AND s.verb = 'verify' AND s.record -> 'artifacts' ? a.name
        ) AS is_carried
    FROM deployments_deployment d
    JOIN releases_changerequest cr ON cr.number = d.change_request_id
    JOIN releases_releaseitem i ON i.release_id = cr.release_id
    JOIN catalog_artifactversion v ON v.id = i.artifact_version_id
    JOIN catalog_artifact a ON a.id = v.artifact_id
), followed AS (
    SELECT id, CASE WHEN is_carried THEN min(id) FILTER (WHERE arrived AND is_carried) OVER later
        ELSE min(id) FILTER (WHERE arrived) OVER later END AS next
    FROM item WINDOW later AS (
        PARTITION BY environment_id, artifact_id ORDER BY id DESC
        ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING
    )
)
UPDATE deployments_deployment d SET replaced_by = replaced.next
FROM (SELECT id, max(next) AS next FROM followed GROUP BY id HAVING count(next) = count(*)) replaced
WHERE replaced.id = d.id
"""


class Migration(migrations.Migration):

    dependencies = [
        ('deployments', '0012_places_that_are_prepared'),
    ]

    operations = [
        migrations.AddField(
            model_name='deployment',
            name='replaced_by',
            field=models.BigIntegerField(blank=True, null=True),
        ),
        migrations.AddIndex(
            model_name='deployment',
            index=models.Index(fields=['environment', 'replaced_by', 'id'], name='deployments_in_effect'),
        ),
        migrations.RunSQL(MARK, migrations.RunSQL.noop),
    ]
