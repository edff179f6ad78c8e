from django.db import migrations, models


class Migration(migrations.Migration):

    dependencies = [
        ('catalog', '0040_config_change_review'),
        ('deployments', '0020_shared_destinations'),
        ('releases', '0052_change_summary'),
    ]

    operations = [
        migrations.AddIndex(
            model_name='deployment',
            index=models.Index(fields=['started_at', 'id'], name='deployments_by_start'),
        ),
        migrations.AddIndex(
            model_name='snapshot',
            index=models.Index(condition=models.Q(('is_known', False)), fields=['environment'], name='observation_gaps'),
        ),
    ]
