
from django.db import migrations, models


class Migration(migrations.Migration):

    dependencies = [
        ('catalog', '0017_former_names_of_environments'),
    ]

    operations = [
        migrations.AddField(
            model_name='environment',
            name='protected',
            field=models.BooleanField(db_default=False, default=False, help_text='Changes that could weaken this environment need approval from a second person.'),
        ),
    ]
