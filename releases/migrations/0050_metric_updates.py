from django.db import migrations, models


class Migration(migrations.Migration):

    dependencies = [
        ('releases', '0049_cross_review'),
    ]

    operations = [
        migrations.AddField(
            model_name='changerequest',
            name='needs_current_metrics',
            field=models.BooleanField(db_default=False, default=False, editable=False),
        ),
    ]
