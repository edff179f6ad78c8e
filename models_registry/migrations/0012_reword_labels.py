import django.core.validators
import re
from django.db import migrations, models


class Migration(migrations.Migration):

    dependencies = [
        ('models_registry', '0011_findings_know_their_project'),
    ]

    operations = [
        migrations.AlterField(
            model_name='aliasorder',
            name='state',
            field=models.CharField(choices=[('wanted', 'Pending'), ('setting', 'In progress'), ('set', 'Set'), ('refused', 'Rejected by MLflow'), ('overtaken', 'Superseded by a later deployment or another alias')], default='wanted', max_length=10),
        ),
        migrations.AlterField(
            model_name='environmentalias',
            name='alias',
            field=models.CharField(blank=True, max_length=100, validators=[django.core.validators.RegexValidator(re.compile('^(?!latest\\Z)(?![vV]\\d+\\Z)[A-Za-z0-9_-]{1,100}\\Z'), "Use letters, digits, hyphens and underscores. MLflow reserves 'latest' and names such as 'v1'.")]),
        ),
        migrations.AlterField(
            model_name='finding',
            name='kind',
            field=models.CharField(choices=[('alias_set', 'Alias set outside Gatehouse'), ('alias_moved', 'Alias moved outside Gatehouse'), ('alias_removed', 'Alias removed outside Gatehouse'), ('stage_changed', 'Stage changed outside Gatehouse'), ('version_changed', 'Version changed after import'), ('version_deleted', 'Version deleted in MLflow'), ('model_deleted', 'Model deleted in MLflow'), ('model_renamed', 'Model renamed in MLflow'), ('number_reused', 'Model name reused'), ('false_claim', 'Invalid retraining request tag')], max_length=40),
        ),
        migrations.AlterField(
            model_name='finding',
            name='state',
            field=models.CharField(choices=[('open', 'Open'), ('accepted', 'Accepted'), ('settled', 'Resolved')], default='open', max_length=10),
        ),
        migrations.AlterField(
            model_name='modelversion',
            name='digest_basis',
            field=models.CharField(blank=True, choices=[('', 'Not yet known'), ('files', 'Model files, read by Gatehouse'), ('record', 'MLflow metadata (the files could not be read)')], default='', max_length=10),
        ),
        migrations.AlterField(
            model_name='modelversion',
            name='intake',
            field=models.CharField(choices=[('waiting', 'Waiting for files to be read'), ('complete', 'Complete')], default='waiting', max_length=10),
        ),
        migrations.AlterField(
            model_name='registry',
            name='credentials',
            field=models.CharField(blank=True, max_length=100, validators=[django.core.validators.RegexValidator('^[A-Za-z0-9]([A-Za-z0-9._-]{0,98}[A-Za-z0-9])?\\Z', 'Enter a file name without a path, using letters, digits, dots, hyphens and underscores.')]),
        ),
        migrations.AlterField(
            model_name='registry',
            name='name',
            field=models.CharField(max_length=63, validators=[django.core.validators.RegexValidator('^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\\Z', 'Use 1 to 63 lowercase letters, digits and hyphens, starting and ending with a letter or digit.')]),
        ),
        migrations.AlterField(
            model_name='registry',
            name='webhook_secret',
            field=models.CharField(blank=True, max_length=100, validators=[django.core.validators.RegexValidator('^[A-Za-z0-9]([A-Za-z0-9._-]{0,98}[A-Za-z0-9])?\\Z', 'Enter a file name without a path, using letters, digits, dots, hyphens and underscores.')]),
        ),
        migrations.AlterField(
            model_name='retrainingrequest',
            name='origin',
            field=models.CharField(choices=[('person', 'User'), ('machine', 'Service account'), ('monitor', 'Monitor')], max_length=10),
        ),
        migrations.AlterField(
            model_name='retrainingrequest',
            name='state',
            field=models.CharField(choices=[('requested', 'Requested'), ('unclear', 'Needs verification'), ('triggered', 'Triggered'), ('running', 'Training'), ('returned', 'Completed'), ('failed', 'Failed'), ('expired', 'Expired'), ('withdrawn', 'Withdrawn')], default='requested', max_length=10),
        ),
        migrations.AlterField(
            model_name='retrainingtrigger',
            name='kind',
            field=models.CharField(choices=[('gitlab', 'GitLab pipeline'), ('gitlab_inputs', 'GitLab pipeline (inputs)'), ('gitlab_trigger', 'GitLab pipeline (trigger token)'), ('github', 'GitHub workflow'), ('jenkins', 'Jenkins job'), ('airflow', 'Airflow DAG'), ('webhook', 'Signed webhook')], max_length=20),
        ),
        migrations.AlterField(
            model_name='retrainingtrigger',
            name='secret',
            field=models.CharField(blank=True, max_length=100, validators=[django.core.validators.RegexValidator('^[A-Za-z0-9]([A-Za-z0-9._-]{0,98}[A-Za-z0-9])?\\Z', 'Enter a file name without a path, using letters, digits, dots, hyphens and underscores.')]),
        ),
        migrations.AlterField(
            model_name='sync',
            name='phase',
            field=models.CharField(choices=[('idle', 'Idle'), ('models', 'Fetching models'), ('versions', 'Comparing versions'), ('runs', 'Importing new versions'), ('absences', 'Checking for deletions')], default='idle', max_length=10),
        ),
        migrations.AlterField(
            model_name='sync',
            name='result',
            field=models.CharField(choices=[('never', 'Never synced'), ('succeeded', 'Up to date'), ('errored', 'Sync failed'), ('refused', 'Rejected')], default='never', max_length=10),
        ),
    ]
