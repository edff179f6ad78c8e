"""Mark a dispatch that is held because its start is overdue."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("deployments", "0030_target_test_warnings")]

    operations = [
        migrations.AddField(
            model_name="dispatch",
            name="overdue_key",
            field=models.UUIDField(blank=True, null=True),
        ),
    ]
