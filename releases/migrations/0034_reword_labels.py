import django.core.validators
from django.db import migrations, models


class Migration(migrations.Migration):

    dependencies = [
        ('releases', '0033_blocking_wording'),
    ]

    operations = [
        migrations.AlterField(
            model_name='cardrevision',
            name='digest',
            field=models.CharField(max_length=71, validators=[django.core.validators.RegexValidator('^sha256:[0-9a-f]{64}\\Z', "Enter 'sha256:' followed by 64 lowercase hexadecimal digits.")]),
        ),
        migrations.AlterField(
            model_name='cardrevision',
            name='source',
            field=models.CharField(choices=[('edited', 'Edited in Gatehouse'), ('snapshot', 'Prefilled from MLflow'), ('copied', 'Copied from another version'), ('huggingface', 'Hugging Face README.md'), ('google', 'Google Model Card Toolkit'), ('cyclonedx', 'CycloneDX')], default='edited', max_length=12),
        ),
        migrations.AlterField(
            model_name='changerequest',
            name='incident',
            field=models.CharField(blank=True, help_text='For emergency changes: the ID or URL of the incident.', max_length=200),
        ),
        migrations.AlterField(
            model_name='changerequest',
            name='kind',
            field=models.CharField(choices=[('promotion', 'Promotion'), ('rollback', 'Rollback'), ('emergency', 'Emergency change')], default='promotion', error_messages={'invalid_choice': 'The kind must be one of: promotion, rollback, emergency.'}, help_text='A rollback returns to a release that was verified in this environment before.', max_length=10),
        ),
        migrations.AlterField(
            model_name='changerequest',
            name='not_before',
            field=models.DateTimeField(blank=True, help_text='Leave empty to start as soon as the request is approved.', null=True),
        ),
        migrations.AlterField(
            model_name='changerequest',
            name='reason',
            field=models.TextField(error_messages={'blank': 'Enter a reason. It is shown to approvers and auditors.'}, help_text='Why this change is needed. Shown to approvers and auditors.', max_length=4000),
        ),
        migrations.AlterField(
            model_name='changerequest',
            name='ticket',
            field=models.CharField(blank=True, help_text='The key or URL of the related ticket, such as PAY-12.', max_length=200),
        ),
        migrations.AlterField(
            model_name='comment',
            name='kind',
            field=models.CharField(choices=[('comment', 'Comment'), ('question', 'Question'), ('changes_asked', 'Changes requested')], default='comment', max_length=13),
        ),
        migrations.AlterField(
            model_name='evidence',
            name='named_by',
            field=models.CharField(blank=True, choices=[('sender', 'the uploader'), ('report', "the report's content")], max_length=6),
        ),
        migrations.AlterField(
            model_name='evidence',
            name='outcome',
            field=models.CharField(choices=[('pass', 'Passed'), ('fail', 'Failed'), ('inconclusive', 'Inconclusive'), ('error', 'Unreadable')], max_length=12),
        ),
        migrations.AlterField(
            model_name='lock',
            name='reason',
            field=models.TextField(help_text='Shown to everyone who tries to deploy to this environment.', max_length=2000),
        ),
        migrations.AlterField(
            model_name='lock',
            name='until',
            field=models.DateTimeField(blank=True, help_text='Leave empty to keep the lock until it is removed.', null=True),
        ),
        migrations.AlterField(
            model_name='period',
            name='name',
            field=models.CharField(help_text='For example, Year-end closing.', max_length=100),
        ),
        migrations.AlterField(
            model_name='period',
            name='reason',
            field=models.TextField(error_messages={'blank': 'Enter a reason. It is shown to everyone whose change is delayed.'}, help_text='Shown to everyone whose change is delayed.', max_length=2000),
        ),
        migrations.AlterField(
            model_name='period',
            name='under_way',
            field=models.CharField(choices=[('finish', 'Let it finish'), ('put_back', 'Roll it back')], default='finish', max_length=10),
        ),
        migrations.AlterField(
            model_name='policy',
            name='name',
            field=models.CharField(max_length=63, unique=True, validators=[django.core.validators.RegexValidator('^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\\Z', 'Use 1 to 63 lowercase letters, digits and hyphens. Start and end with a letter or digit.')]),
        ),
        migrations.AlterField(
            model_name='policyversion',
            name='digest',
            field=models.CharField(max_length=71, validators=[django.core.validators.RegexValidator('^sha256:[0-9a-f]{64}\\Z', "Enter 'sha256:' followed by 64 lowercase hexadecimal digits.")]),
        ),
        migrations.AlterField(
            model_name='release',
            name='content_digest',
            field=models.CharField(max_length=71, validators=[django.core.validators.RegexValidator('^sha256:[0-9a-f]{64}\\Z', "Enter 'sha256:' followed by 64 lowercase hexadecimal digits.")]),
        ),
        migrations.AlterField(
            model_name='release',
            name='version',
            field=models.CharField(max_length=128, validators=[django.core.validators.RegexValidator('^[A-Za-z0-9]([A-Za-z0-9.+_-]{0,126}[A-Za-z0-9])?\\Z', 'Use letters, digits, dots, hyphens, plus signs and underscores. Start and end with a letter or digit.')]),
        ),
        migrations.AlterField(
            model_name='review',
            name='outcome',
            field=models.CharField(blank=True, choices=[('accepted', 'Accepted'), ('follow_up', 'Follow-up needed')], max_length=10),
        ),
        migrations.AlterField(
            model_name='statement',
            name='digest',
            field=models.CharField(max_length=71, validators=[django.core.validators.RegexValidator('^sha256:[0-9a-f]{64}\\Z', "Enter 'sha256:' followed by 64 lowercase hexadecimal digits.")]),
        ),
    ]
