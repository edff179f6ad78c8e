from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("releases", "0045_unclassified_reports_index")]

    operations = [
        migrations.AddField(
            model_name="changerequest",
            name="risks",
            field=models.JSONField(db_default=models.Value([], models.JSONField()), default=list),
        ),
        migrations.AddField(
            model_name="gateresult",
            name="applicable",
            field=models.BooleanField(db_default=True, default=True),
        ),
    ]
