import django.core.validators
from django.db import migrations, models


class Migration(migrations.Migration):

    dependencies = [
        ('assurance', '0002_counts_of_controls'),
    ]

    operations = [
        migrations.AlterField(
            model_name='accessreview',
            name='digest',
            field=models.CharField(blank=True, max_length=71, validators=[django.core.validators.RegexValidator('^sha256:[0-9a-f]{64}\\Z', "Enter 'sha256:' followed by 64 lowercase hexadecimal digits.")]),
        ),
    ]
