import django.core.validators
from django.db import migrations, models


class Migration(migrations.Migration):

    dependencies = [
        ('signals', '0003_link_automatic_reactions'),
    ]

    operations = [
        migrations.AlterField(
            model_name='signalsource',
            name='name',
            field=models.CharField(max_length=63, unique=True, validators=[django.core.validators.RegexValidator('^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\\Z', 'Use 1 to 63 lowercase letters, digits and hyphens. Start and end with a letter or digit.')]),
        ),
        migrations.AlterField(
            model_name='signalsource',
            name='reaction',
            field=models.CharField(choices=[('note', 'Record only'), ('finding', 'Open a finding'), ('rollback', 'Open a finding and request a rollback'), ('retraining', 'Open a finding and request retraining')], default='finding', max_length=12),
        ),
    ]
