from django.db import migrations

# MLflow leaves a version's user empty with authentication too.
REWORD = """
UPDATE models_registry_modelversion SET remarks = array_replace(remarks, %s, %s) WHERE %s = ANY(remarks)
"""
OLD_WARNINGS = (
    "MLflow does not say who registered the version, since nobody signs in there; who trained it stands for "
    "both.",
    "MLflow does not record who registered this version because it has no authentication. The user who "
    "trained it is treated as its only author.",
)
WARNING = (
    "MLflow does not record who registered a version. The run's user, as the client reported it, is treated "
    "as its only author."
)


def reword(apps, schema_editor):
    for old in OLD_WARNINGS:
        schema_editor.execute(REWORD, [old, WARNING, old])


class Migration(migrations.Migration):
    dependencies = [("models_registry", "0020_metric_updates")]

    operations = [
        migrations.RunPython(reword, migrations.RunPython.noop),
    ]
