import django.core.validators
import django.db.models.deletion
import django.utils.timezone
from django.conf import settings
from django.db import migrations, models


class Migration(migrations.Migration):

    initial = True

    dependencies = [
        ('catalog', '0048_incident_permissions'),
        ('deployments', '0031_overdue_dispatch'),
        ('models_registry', '0025_version_problems'),
        migrations.swappable_dependency(settings.AUTH_USER_MODEL),
    ]

    operations = [
        migrations.CreateModel(
            name='ManualFix',
            fields=[
                ('id', models.BigAutoField(auto_created=True, primary_key=True, serialize=False, verbose_name='ID')),
                ('version', models.CharField(blank=True, max_length=100, validators=[django.core.validators.RegexValidator('^[A-Za-z0-9.+_/-]+\\Z', 'Use only letters, digits and . + _ / -, such as 1.4.2-hotfix.')])),
                ('digest', models.CharField(blank=True, max_length=71, validators=[django.core.validators.RegexValidator('^sha256:[0-9a-f]{64}\\Z', "Enter 'sha256:' followed by 64 lowercase hexadecimal digits.")])),
                ('reason', models.TextField(max_length=4000)),
                ('incident', models.CharField(blank=True, max_length=200)),
                ('fixed_at', models.DateTimeField()),
                ('recorded_at', models.DateTimeField(default=django.utils.timezone.now)),
                ('review_due_at', models.DateTimeField()),
                ('reviewed_at', models.DateTimeField(null=True)),
                ('outcome', models.CharField(blank=True, choices=[('accepted', 'Accepted'), ('follow_up', 'Follow-up needed')], max_length=10)),
                ('notes', models.TextField(blank=True, max_length=4000)),
                ('artifact', models.ForeignKey(on_delete=django.db.models.deletion.PROTECT, related_name='+', to='catalog.artifact')),
                ('deployment', models.ForeignKey(null=True, on_delete=django.db.models.deletion.PROTECT, related_name='+', to='deployments.deployment')),
                ('environment', models.ForeignKey(on_delete=django.db.models.deletion.PROTECT, related_name='manual_fixes', to='catalog.environment')),
                ('finding', models.OneToOneField(on_delete=django.db.models.deletion.PROTECT, related_name='manual_fix', to='models_registry.finding')),
                ('recorded_by', models.ForeignKey(on_delete=django.db.models.deletion.PROTECT, related_name='+', to=settings.AUTH_USER_MODEL)),
                ('reviewed_by', models.ForeignKey(null=True, on_delete=django.db.models.deletion.PROTECT, related_name='+', to=settings.AUTH_USER_MODEL)),
            ],
            options={
                'verbose_name_plural': 'manual fixes',
                'ordering': ['-id'],
            },
        ),
    ]
