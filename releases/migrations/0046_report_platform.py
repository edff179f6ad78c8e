from django.contrib.postgres.fields import ArrayField
from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("releases", "0045_unclassified_reports_index")]

    operations = [
        migrations.AddField(
            model_name="reportrun",
            name="platform",
            field=ArrayField(models.TextField(), null=True),
        ),
    ]
