from django.contrib.postgres.fields import ArrayField
from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("releases", "0047_mark_inapplicable_gates")]

    operations = [
        migrations.AddField(
            model_name="reportrun",
            name="platform",
            field=ArrayField(models.TextField(), null=True),
        ),
    ]
