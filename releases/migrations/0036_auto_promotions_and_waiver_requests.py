import django.contrib.postgres.fields
import django.db.models.deletion
from django.conf import settings
from django.db import migrations, models


class Migration(migrations.Migration):

    dependencies = [
        ('catalog', '0024_auto_promotion'),
        ('releases', '0035_inventory_index'),
        migrations.swappable_dependency(settings.AUTH_USER_MODEL),
    ]

    operations = [
        migrations.CreateModel(
            name='AutoPromotion',
            fields=[
                ('id', models.BigAutoField(auto_created=True, primary_key=True, serialize=False, verbose_name='ID')),
                ('handled_at', models.DateTimeField(blank=True, null=True)),
                ('skip_reason', models.TextField(blank=True)),
                ('change_request', models.OneToOneField(blank=True, null=True, on_delete=django.db.models.deletion.PROTECT, related_name='auto_promotion', to='releases.changerequest')),
                ('environment', models.ForeignKey(on_delete=django.db.models.deletion.PROTECT, related_name='+', to='catalog.environment')),
                ('initiator', models.ForeignKey(on_delete=django.db.models.deletion.PROTECT, related_name='+', to=settings.AUTH_USER_MODEL)),
                ('source', models.OneToOneField(on_delete=django.db.models.deletion.PROTECT, related_name='+', to='releases.changerequest')),
            ],
            options={
                'indexes': [models.Index(condition=models.Q(('handled_at', None)), fields=['id'], name='pending_auto_promotions')],
            },
        ),
        migrations.CreateModel(
            name='WaiverRequest',
            fields=[
                ('id', models.BigAutoField(auto_created=True, primary_key=True, serialize=False, verbose_name='ID')),
                ('gate', models.CharField(max_length=100)),
                ('reason', models.TextField(max_length=2000)),
                ('requested_at', models.DateTimeField(auto_now_add=True)),
                ('excluded_ids', django.contrib.postgres.fields.ArrayField(base_field=models.BigIntegerField(), default=list, size=None)),
                ('state', models.CharField(choices=[('pending', 'Pending'), ('granted', 'Granted'), ('declined', 'Declined')], default='pending', max_length=10)),
                ('decided_at', models.DateTimeField(blank=True, null=True)),
                ('comment', models.TextField(blank=True, max_length=2000)),
                ('change_request', models.ForeignKey(on_delete=django.db.models.deletion.PROTECT, related_name='waiver_requests', to='releases.changerequest')),
                ('decided_by', models.ForeignKey(blank=True, null=True, on_delete=django.db.models.deletion.PROTECT, related_name='+', to=settings.AUTH_USER_MODEL)),
                ('requested_by', models.ForeignKey(on_delete=django.db.models.deletion.PROTECT, related_name='+', to=settings.AUTH_USER_MODEL)),
                ('waiver', models.ForeignKey(blank=True, null=True, on_delete=django.db.models.deletion.PROTECT, related_name='+', to='releases.waiver')),
            ],
            options={
                'ordering': ['-id'],
                'constraints': [models.UniqueConstraint(condition=models.Q(('state', 'pending')), fields=('change_request', 'gate'), name='one_pending_waiver_request_per_gate'), models.CheckConstraint(condition=models.Q(('state__in', ['pending', 'granted', 'declined'])), name='waiver_request_state_is_known')],
            },
        ),
        migrations.RunSQL(
            """
            CREATE CONSTRAINT TRIGGER releases_waiverrequest_needs_an_event
                AFTER INSERT OR DELETE OR UPDATE OF gate, state ON releases_waiverrequest
                DEFERRABLE INITIALLY DEFERRED
                FOR EACH ROW EXECUTE FUNCTION audit_require_event('change-request', 'change_request_id');
            """,
            "DROP TRIGGER releases_waiverrequest_needs_an_event ON releases_waiverrequest;",
        ),
    ]
