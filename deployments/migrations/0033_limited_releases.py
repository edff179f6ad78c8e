"""Store the distribution releases whose advisory feeds omit vulnerabilities."""

import django.contrib.postgres.fields
from django.db import migrations, models


class Migration(migrations.Migration):

    dependencies = [
        ('deployments', '0032_stops'),
    ]

    operations = [
        migrations.AddField(
            model_name='inventoryentry',
            name='limited_releases',
            field=django.contrib.postgres.fields.ArrayField(base_field=models.TextField(), db_default=[], size=None),
        ),
    ]
