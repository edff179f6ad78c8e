"""Store a report's subjects without the label and commit of its build."""

from django.contrib.postgres.fields import ArrayField
from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("releases", "0069_dry_run_warnings")]

    operations = [
        migrations.AddField(
            model_name="reportrun",
            name="stable_subjects",
            field=ArrayField(models.BigIntegerField(), null=True),
        ),
    ]
