from django.db import migrations, models


class Migration(migrations.Migration):

    dependencies = [
        ('catalog', '0019_config_changes'),
    ]

    operations = [
        migrations.AddField(
            model_name='artifactversion',
            name='starting_commit',
            field=models.CharField(blank=True, db_default='', default='', max_length=64),
        ),
        migrations.AddField(
            model_name='deputy',
            name='named_at',
            field=models.DateTimeField(blank=True, null=True),
        ),
    ]
