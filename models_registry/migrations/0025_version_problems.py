"""Store the codes of a version's messages."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("models_registry", "0024_accepted_as_exploited")]

    operations = [
        migrations.AddField(
            model_name="modelversion",
            name="problems",
            field=models.JSONField(
                blank=True, db_default=models.Value({}, models.JSONField()), default=dict
            ),
        ),
    ]
