"""Store a dry run's warnings beside its message."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("releases", "0068_report_run_number")]

    operations = [
        migrations.AddField(
            model_name="changerequest",
            name="dry_run_warnings",
            field=models.JSONField(blank=True, editable=False, null=True),
        ),
    ]
