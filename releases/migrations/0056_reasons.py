"""Add the typed reasons of change requests, and the parameters of gate results."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [
        ("releases", "0055_partly_rolled_back"),
    ]

    operations = [
        migrations.AddField(
            model_name="changerequest",
            name="reasons",
            field=models.JSONField(
                db_default=models.Value([], models.JSONField()), default=list, editable=False
            ),
        ),
        migrations.AddField(
            model_name="gateresult",
            name="params",
            field=models.JSONField(blank=True, null=True),
        ),
    ]
