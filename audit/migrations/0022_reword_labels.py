from django.db import migrations, models


class Migration(migrations.Migration):

    dependencies = [
        ('audit', '0021_alarms_after_a_restore'),
    ]

    operations = [
        migrations.AlterField(
            model_name='alarm',
            name='kind',
            field=models.CharField(choices=[('verification', 'Verification'), ('witness', 'Witness conflict'), ('unwitnessed', 'Not witnessed'), ('sealing', 'Not sealed'), ('refused', 'Rejected entries'), ('silence', 'No heartbeat'), ('restored', 'Restored from a backup'), ('clock', 'Clock skew'), ('unverified', 'Not verified'), ('unkept', 'Checkpoint copy failed'), ('stream', 'Streaming delayed')], max_length=20),
        ),
        migrations.AlterField(
            model_name='destination',
            name='format',
            field=models.CharField(choices=[('gatehouse', 'Gatehouse (exact log entry)'), ('ocsf', 'OCSF 1.8')], default='gatehouse', max_length=10),
        ),
        migrations.AlterField(
            model_name='destination',
            name='kind',
            field=models.CharField(choices=[('webhook', 'Signed webhook'), ('syslog', 'Syslog over TLS'), ('file', 'JSON Lines file')], max_length=10),
        ),
        migrations.AlterField(
            model_name='destination',
            name='layout',
            field=models.CharField(choices=[('message', 'One JSON message with a list of records'), ('lines', 'One record per line (NDJSON)')], default='message', max_length=10),
        ),
        migrations.AlterField(
            model_name='erasure',
            name='basis',
            field=models.CharField(choices=[('not_needed', 'No longer needed for its original purpose'), ('withdrawn', 'Consent withdrawn'), ('objected', 'Data subject objected'), ('unlawful', 'Unlawful processing'), ('obligation', 'Legal obligation')], max_length=20),
        ),
        migrations.AlterField(
            model_name='erasure',
            name='state',
            field=models.CharField(choices=[('requested', 'Awaiting confirmation'), ('confirmed', 'Queued'), ('erased', 'Erased, receipt pending'), ('proven', 'Erased'), ('withdrawn', 'Withdrawn')], default='requested', max_length=12),
        ),
        migrations.AlterField(
            model_name='legalhold',
            name='kind',
            field=models.CharField(choices=[('subject', 'User'), ('project', 'Project'), ('change_request', 'Change request')], max_length=20),
        ),
    ]
