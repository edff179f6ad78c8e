from django.db import migrations, models


class Migration(migrations.Migration):

    dependencies = [
        ('releases', '0051_report_only'),
    ]

    operations = [
        migrations.AddField(
            model_name='changerequest',
            name='code_review',
            field=models.JSONField(blank=True, editable=False, null=True),
        ),
        migrations.AddField(
            model_name='changerequest',
            name='summary',
            field=models.JSONField(blank=True, editable=False, null=True),
        ),
        migrations.AddField(
            model_name='changerequest',
            name='tests',
            field=models.CharField(blank=True, choices=[('passed', 'Passed'), ('failed', 'Failed'), ('waived', 'Waived'), ('not_checked', 'Not checked')], db_default='', default='', editable=False, max_length=12),
        ),
    ]
