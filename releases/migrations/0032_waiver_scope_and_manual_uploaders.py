import django.contrib.postgres.fields
from django.db import migrations, models


class Migration(migrations.Migration):

    dependencies = [
        ('releases', '0031_report_identity_and_import_uid'),
    ]

    operations = [
        migrations.AddField(
            model_name='gateresult',
            name='manual_uploaders',
            field=django.contrib.postgres.fields.ArrayField(base_field=models.BigIntegerField(), db_default=models.Value([], django.contrib.postgres.fields.ArrayField(base_field=models.BigIntegerField(), size=None)), default=list, size=None),
        ),
        migrations.AddField(
            model_name='waiver',
            name='scope',
            field=models.JSONField(blank=True, null=True),
        ),
    ]
