from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [
        ("catalog", "0035_config_change_approvers"),
    ]

    operations = [
        migrations.AddField(
            model_name="artifactversion",
            name="file_name",
            field=models.CharField(blank=True, db_default="", default="", max_length=255),
        ),
        migrations.AddField(
            model_name="artifactversion",
            name="registered_since",
            field=models.CharField(blank=True, max_length=64, null=True),
        ),
        migrations.AddField(
            model_name="artifactversion",
            name="is_source_from_ci",
            field=models.BooleanField(db_default=False, default=False),
        ),
        migrations.AddField(
            model_name="commitlist",
            name="other_commits",
            field=models.JSONField(blank=True, null=True),
        ),
    ]
