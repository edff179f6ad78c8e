import django.db.models.deletion
from django.db import migrations, models


def add_reference(model_name, name, to):
    field = models.ForeignKey(
        to, django.db.models.deletion.PROTECT, blank=True, null=True, related_name="+"
    )
    return migrations.AddField(model_name=model_name, name=name, field=field)


class Migration(migrations.Migration):
    dependencies = [("releases", "0053_not_applied")]

    operations = [
        migrations.AlterField(
            model_name="release",
            name="artifact_versions",
            field=models.ManyToManyField(
                related_name="releases",
                through="releases.ReleaseItem",
                through_fields=("release", "artifact_version"),
                to="catalog.artifactversion",
            ),
        ),
        add_reference("release", "composed_for", "catalog.environment"),
        add_reference("release", "restores", "releases.changerequest"),
        add_reference("release", "base", "releases.release"),
        add_reference("releaseitem", "source", "releases.release"),
    ]
