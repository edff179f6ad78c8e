import django.core.validators
import django.db.models.deletion
import django.utils.timezone
from django.db import migrations, models

AUDIT_WORKSPACE = """
CREATE CONSTRAINT TRIGGER models_registry_workspace_needs_an_event
    AFTER UPDATE OF workspace ON models_registry_registry
    DEFERRABLE INITIALLY DEFERRED
    FOR EACH ROW EXECUTE FUNCTION audit_require_event('model-registry', 'id');
"""


class Migration(migrations.Migration):

    dependencies = [
        ('models_registry', '0021_reword_author_warning'),
    ]

    operations = [
        migrations.AddField(
            model_name='registry',
            name='workspace',
            field=models.CharField(blank=True, db_default='', default='', max_length=63, validators=[django.core.validators.RegexValidator('^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\\Z', 'Use 1 to 63 lowercase letters, digits and hyphens, starting and ending with a letter or digit.')]),
        ),
        migrations.RunSQL(
            AUDIT_WORKSPACE,
            'DROP TRIGGER models_registry_workspace_needs_an_event ON models_registry_registry',
        ),
        migrations.CreateModel(
            name='StatusTagSync',
            fields=[
                ('model', models.OneToOneField(on_delete=django.db.models.deletion.CASCADE, primary_key=True, related_name='status_tag_sync', serialize=False, to='models_registry.registeredmodel')),
                ('fingerprint', models.CharField(blank=True, max_length=32)),
                ('is_stale', models.BooleanField(default=False)),
                ('due_at', models.DateTimeField(default=django.utils.timezone.now)),
                ('attempts', models.PositiveIntegerField(default=0)),
                ('error', models.TextField(blank=True)),
            ],
        ),
    ]
