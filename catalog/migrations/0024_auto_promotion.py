from django.db import migrations, models


class Migration(migrations.Migration):

    dependencies = [
        ('catalog', '0023_reword_labels'),
    ]

    operations = [
        migrations.AddField(
            model_name='environment',
            name='auto_promote',
            field=models.BooleanField(db_default=False, default=False, help_text='Open a change request here when a release is verified in the previous environment.'),
        ),
    ]
