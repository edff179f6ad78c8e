from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("catalog", "0041_stale_marks")]

    operations = [
        migrations.AddField(
            model_name="configchange",
            name="result_id",
            field=models.BigIntegerField(db_default=None, null=True),
        ),
    ]
