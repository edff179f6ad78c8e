import django.db.models.deletion
from django.db import migrations, models

# Rollbacks that are waiting during the upgrade are only named in the signal's text.
LINK_WAITING_ROLLBACKS = """
UPDATE signals_signal s SET change_request_id = cr.number
FROM releases_changerequest cr
WHERE s.state = 'open' AND s.consequence = 'CR-' || cr.number || ' asks for the way back.';
SET CONSTRAINTS ALL IMMEDIATE;
"""


class Migration(migrations.Migration):

    dependencies = [
        ('models_registry', '0011_findings_know_their_project'),
        ('releases', '0028_decisions_of_a_person'),
        ('signals', '0002_signals_come_again'),
    ]

    operations = [
        migrations.AddField(
            model_name='signal',
            name='change_request',
            field=models.ForeignKey(blank=True, null=True, on_delete=django.db.models.deletion.PROTECT, related_name='+', to='releases.changerequest'),
        ),
        migrations.AddField(
            model_name='signal',
            name='retraining',
            field=models.ForeignKey(blank=True, null=True, on_delete=django.db.models.deletion.PROTECT, related_name='+', to='models_registry.retrainingrequest'),
        ),
        migrations.RunSQL(LINK_WAITING_ROLLBACKS, migrations.RunSQL.noop),
    ]
