from django.db import migrations, models


class Migration(migrations.Migration):

    dependencies = [
        ('notifications', '0005_who_set_destinations'),
    ]

    operations = [
        migrations.AlterField(
            model_name='delivery',
            name='state',
            field=models.CharField(choices=[('waiting', 'Waiting'), ('sent', 'Sent'), ('not_needed', 'Skipped'), ('given_up', 'Failed')], default='waiting', max_length=10),
        ),
        migrations.AlterField(
            model_name='subscription',
            name='pace',
            field=models.CharField(choices=[('at_once', 'Immediately'), ('hourly', 'Hourly digest'), ('daily', 'Daily digest')], default='at_once', max_length=10),
        ),
    ]
