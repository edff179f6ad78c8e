from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("releases", "0064_artifact_retirement")]

    operations = [
        migrations.AlterField(
            model_name="approval",
            name="decision",
            field=models.CharField(
                choices=[
                    ("approved", "Approved"),
                    ("rejected", "Rejected"),
                    ("confirmed", "Endorsed"),
                ],
                max_length=10,
            ),
        ),
    ]
