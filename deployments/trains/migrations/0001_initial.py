"""Release trains. The database rejects a change to a train or its stages without an audit event."""

import django.contrib.postgres.fields
import django.db.models.deletion
from django.conf import settings
from django.db import migrations, models


def require_event(table: str, columns: str, key: str) -> migrations.RunSQL:
    return migrations.RunSQL(
        f"""
        CREATE CONSTRAINT TRIGGER {table}_needs_an_event
            AFTER INSERT OR DELETE OR UPDATE OF {columns} ON {table}
            DEFERRABLE INITIALLY DEFERRED
            FOR EACH ROW EXECUTE FUNCTION audit_require_event('release-train', '{key}');
        """,
        f"DROP TRIGGER {table}_needs_an_event ON {table}",
    )


class Migration(migrations.Migration):

    initial = True

    dependencies = [
        ('audit', '0002_triggers'),
        ('releases', '0036_auto_promotions_and_waiver_requests'),
        migrations.swappable_dependency(settings.AUTH_USER_MODEL),
    ]

    operations = [
        migrations.CreateModel(
            name='ReleaseTrain',
            fields=[
                ('id', models.BigAutoField(auto_created=True, primary_key=True, serialize=False, verbose_name='ID')),
                ('name', models.CharField(max_length=100)),
                ('state', models.CharField(choices=[('running', 'Running'), ('paused', 'Paused'), ('stopped', 'Stopped'), ('completed', 'Completed'), ('canceled', 'Canceled'), ('rolling_back', 'Rolling back'), ('rollback_stopped', 'Rollback stopped'), ('rolled_back', 'Rolled back')], default='running', max_length=20)),
                ('state_since', models.DateTimeField()),
                ('starts_at', models.DateTimeField(blank=True, null=True)),
                ('checks_since', models.DateTimeField()),
                ('created_at', models.DateTimeField(auto_now_add=True)),
                ('rollback_reason', models.TextField(blank=True)),
                ('created_by', models.ForeignKey(on_delete=django.db.models.deletion.PROTECT, related_name='+', to=settings.AUTH_USER_MODEL)),
                ('rollback_by', models.ForeignKey(blank=True, null=True, on_delete=django.db.models.deletion.PROTECT, related_name='+', to=settings.AUTH_USER_MODEL)),
            ],
            options={
                'ordering': ['-id'],
            },
        ),
        migrations.CreateModel(
            name='TrainStage',
            fields=[
                ('id', models.BigAutoField(auto_created=True, primary_key=True, serialize=False, verbose_name='ID')),
                ('position', models.PositiveSmallIntegerField()),
                ('bake_seconds', models.PositiveIntegerField(default=0)),
                ('bake_started_at', models.DateTimeField(blank=True, null=True)),
                ('passed_at', models.DateTimeField(blank=True, null=True)),
                ('train', models.ForeignKey(on_delete=django.db.models.deletion.PROTECT, related_name='stages', to='trains.releasetrain')),
            ],
            options={
                'ordering': ['position'],
            },
        ),
        migrations.CreateModel(
            name='TrainMember',
            fields=[
                ('id', models.BigAutoField(auto_created=True, primary_key=True, serialize=False, verbose_name='ID')),
                ('problem', models.TextField(blank=True)),
                ('is_skipped', models.BooleanField(default=False)),
                ('is_rollback_skipped', models.BooleanField(default=False)),
                ('change_request', models.OneToOneField(on_delete=django.db.models.deletion.PROTECT, related_name='train_member', to='releases.changerequest')),
                ('rollback', models.ForeignKey(blank=True, null=True, on_delete=django.db.models.deletion.PROTECT, related_name='+', to='releases.changerequest')),
                ('train', models.ForeignKey(on_delete=django.db.models.deletion.PROTECT, related_name='members', to='trains.releasetrain')),
                ('stage', models.ForeignKey(on_delete=django.db.models.deletion.PROTECT, related_name='members', to='trains.trainstage')),
            ],
            options={
                'ordering': ['id'],
            },
        ),
        migrations.CreateModel(
            name='TrainTemplate',
            fields=[
                ('id', models.BigAutoField(auto_created=True, primary_key=True, serialize=False, verbose_name='ID')),
                ('name', models.CharField(max_length=100)),
                ('stages', models.JSONField()),
                ('project_ids', django.contrib.postgres.fields.ArrayField(base_field=models.BigIntegerField(), size=None)),
                ('created_at', models.DateTimeField(auto_now_add=True)),
                ('created_by', models.ForeignKey(on_delete=django.db.models.deletion.PROTECT, related_name='+', to=settings.AUTH_USER_MODEL)),
            ],
            options={
                'ordering': ['-id'],
            },
        ),
        migrations.AddIndex(
            model_name='releasetrain',
            index=models.Index(fields=['state'], name='trains_by_state'),
        ),
        migrations.AddConstraint(
            model_name='releasetrain',
            constraint=models.CheckConstraint(condition=models.Q(('state__in', ['running', 'paused', 'stopped', 'completed', 'canceled', 'rolling_back', 'rollback_stopped', 'rolled_back'])), name='train_state_is_known'),
        ),
        migrations.AddConstraint(
            model_name='trainstage',
            constraint=models.UniqueConstraint(fields=('train', 'position'), name='train_stage_position_once'),
        ),
        require_event('trains_releasetrain', 'state, starts_at', 'id'),
        require_event('trains_trainstage', 'passed_at, bake_seconds', 'train_id'),
    ]
