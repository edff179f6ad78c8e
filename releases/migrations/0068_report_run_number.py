"""Store the number of the CI run that uploaded a report."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("releases", "0067_accepted_risks")]

    operations = [
        migrations.AddField(
            "reportrun", "run_number", models.BigIntegerField(blank=True, null=True)
        ),
    ]
