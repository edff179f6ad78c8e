import django.contrib.postgres.fields
import django.db.models.deletion
import django.utils.timezone
from django.db import migrations, models


class Migration(migrations.Migration):

    dependencies = [
        ('catalog', '0036_commit_history'),
        ('models_registry', '0019_confirmations'),
    ]

    operations = [
        migrations.CreateModel(
            name='EarlierMetrics',
            fields=[
                ('id', models.BigAutoField(auto_created=True, primary_key=True, serialize=False, verbose_name='ID')),
                ('metrics', models.JSONField()),
                ('parameters', models.JSONField()),
                ('replaced_at', models.DateTimeField(default=django.utils.timezone.now)),
                ('is_corrected', models.BooleanField(default=False)),
            ],
            options={
                'verbose_name_plural': 'earlier metrics',
                'ordering': ['id'],
            },
        ),
        migrations.AddField(
            model_name='modelversion',
            name='metric_remarks',
            field=django.contrib.postgres.fields.ArrayField(base_field=models.TextField(), blank=True, db_default=[], default=list, size=None),
        ),
        migrations.AddField(
            model_name='modelversion',
            name='metrics_checked_at',
            field=models.DateTimeField(blank=True, null=True),
        ),
        migrations.AddField(
            model_name='modelversion',
            name='metrics_due_at',
            field=models.DateTimeField(blank=True, null=True),
        ),
        migrations.AddField(
            model_name='modelversion',
            name='metrics_error',
            field=models.TextField(blank=True, db_default='', default=''),
        ),
        migrations.AddField(
            model_name='modelversion',
            name='metrics_read_at',
            field=models.DateTimeField(blank=True, null=True),
        ),
        migrations.AlterField(
            model_name='finding',
            name='kind',
            field=models.CharField(choices=[('alias_set', 'Alias set outside Gatehouse'), ('alias_moved', 'Alias moved outside Gatehouse'), ('alias_removed', 'Alias removed outside Gatehouse'), ('stage_changed', 'Stage changed outside Gatehouse'), ('still_approved', 'Quarantined version is approved in the registry'), ('version_changed', 'Version changed after import'), ('files_changed', 'Model files changed or missing'), ('fails_gates', 'Deployed model would not have passed'), ('run_deleted', 'Source run deleted'), ('version_deleted', 'Version deleted in the registry'), ('model_deleted', 'Model deleted in the registry'), ('model_renamed', 'Model renamed in the registry'), ('number_reused', 'Model name reused'), ('false_claim', 'Invalid retraining request tag')], max_length=40),
        ),
        migrations.AddIndex(
            model_name='modelversion',
            index=models.Index(condition=models.Q(('metrics_due_at__isnull', False)), fields=['metrics_due_at'], name='versions_with_metrics_due'),
        ),
        migrations.AddField(
            model_name='earliermetrics',
            name='version',
            field=models.ForeignKey(on_delete=django.db.models.deletion.PROTECT, related_name='earlier_metrics', to='models_registry.modelversion'),
        ),
    ]
