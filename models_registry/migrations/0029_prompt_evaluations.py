from django.db import migrations, models

# Earlier runs would change the results of requests that were approved on an uploaded report.
SKIP_EARLIER_RUNS = """
UPDATE models_registry_modelversion SET evaluations_since = now()
WHERE download_uri LIKE 'prompts:/%%'
    AND artifact_version_id IN (SELECT artifact_version_id FROM releases_releaseitem)
"""


def skip_earlier_runs(apps, schema_editor):
    schema_editor.execute(SKIP_EARLIER_RUNS, [])


class Migration(migrations.Migration):
    dependencies = [
        ("models_registry", "0028_unclaimed_aliases"),
        ("releases", "0001_initial"),
    ]

    operations = [
        migrations.AddField(
            model_name="modelversion",
            name="evaluations_since",
            field=models.DateTimeField(blank=True, null=True),
        ),
        migrations.RunPython(skip_earlier_runs, migrations.RunPython.noop),
    ]
