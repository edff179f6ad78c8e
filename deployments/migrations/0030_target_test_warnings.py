"""Store a connection test's warnings beside its message."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("deployments", "0029_feed_coverage")]

    operations = [
        migrations.AddField(
            model_name="targettest",
            name="warnings",
            field=models.JSONField(blank=True, null=True),
        ),
    ]
