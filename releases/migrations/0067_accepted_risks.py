from django.contrib.postgres.fields import ArrayField
from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("releases", "0066_state_history")]

    operations = [
        migrations.AddField(
            "approval", "accepted_risks", models.JSONField(blank=True, editable=False, null=True)
        ),
        migrations.AddField(
            "changerequest",
            "shown_findings",
            ArrayField(models.TextField(), blank=True, editable=False, null=True),
        ),
    ]
