from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("catalog", "0053_folder_exclusions")]

    operations = [
        migrations.AddField(
            model_name="apitoken",
            name="is_expiry_reported",
            field=models.BooleanField(db_default=False, default=False),
        ),
        migrations.AddField(
            model_name="team",
            name="retired_at",
            field=models.DateTimeField(blank=True, editable=False, null=True),
        ),
    ]
