import django.db.models.deletion
from django.conf import settings
from django.db import migrations, models


class Migration(migrations.Migration):

    initial = True

    dependencies = [
        ('catalog', '0018_protected_environments'),
        migrations.swappable_dependency(settings.AUTH_USER_MODEL),
    ]

    operations = [
        migrations.CreateModel(
            name='SecretBinding',
            fields=[
                ('id', models.BigAutoField(auto_created=True, primary_key=True, serialize=False, verbose_name='ID')),
                ('name', models.CharField(db_index=True, max_length=100)),
                ('source', models.CharField(choices=[('notifications', 'NOTIFICATION_SECRETS_DIR'), ('gates', 'GATE_SECRETS_DIR'), ('webhooks', 'WEBHOOK_SECRETS_DIR'), ('retraining', 'RETRAINING_SECRETS_DIR'), ('mlflow', 'MLFLOW_CREDENTIALS_DIR'), ('kubernetes', 'KUBERNETES_CREDENTIALS_DIR')], max_length=20)),
                ('all_projects', models.BooleanField(default=False)),
                ('host', models.CharField(blank=True, max_length=1000)),
                ('created_at', models.DateTimeField(auto_now_add=True)),
                ('revoked_at', models.DateTimeField(blank=True, null=True)),
                ('created_by', models.ForeignKey(blank=True, null=True, on_delete=django.db.models.deletion.PROTECT, related_name='+', to=settings.AUTH_USER_MODEL)),
                ('project', models.ForeignKey(blank=True, null=True, on_delete=django.db.models.deletion.PROTECT, related_name='+', to='catalog.project')),
            ],
            options={
                'ordering': ['name', 'pk'],
                'constraints': [models.CheckConstraint(condition=models.Q(('all_projects', False), ('project', None), _connector='OR'), name='secret_binding_has_one_scope')],
            },
        ),
    ]
