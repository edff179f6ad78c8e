import django.contrib.postgres.fields
import django.core.validators
import django.db.models.functions.text
from django.db import migrations, models


class Migration(migrations.Migration):

    dependencies = [
        ('auth', '0012_alter_user_first_name_max_length'),
        ('catalog', '0022_reword_roles_and_permissions'),
    ]

    operations = [
        migrations.AlterModelOptions(
            name='environment',
            options={'ordering': ['project', 'position'], 'permissions': [('submit_change', 'Submit change requests for this environment'), ('approve_change', 'Approve or reject changes to this environment'), ('deploy_to_environment', 'Retry or stop deployments in this environment'), ('activate_policy', 'Activate a policy for this environment'), ('waive_gate', 'Temporarily waive a failed gate')]},
        ),
        migrations.AlterModelOptions(
            name='project',
            options={'ordering': ['slug'], 'permissions': [('manage_project', 'Change the project, its environments and targets'), ('manage_members', 'Assign and remove roles in the project'), ('manage_service_accounts', 'Create service accounts and their tokens'), ('register_artifact', 'Register artifact versions'), ('add_evidence', 'Add evidence'), ('excuse_findings', 'Suppress vulnerabilities (VEX)'), ('edit_model_card', 'Edit and review model cards'), ('seal_release', 'Create releases'), ('bar_content', 'Quarantine releases and versions'), ('manage_calendar', 'Manage and override freezes and change windows'), ('view_audit', "View the project's audit log")]},
        ),
        migrations.AlterModelOptions(
            name='user',
            options={'permissions': [('manage_people', 'Manage users, teams and roles'), ('edit_policies', 'Edit and publish policies'), ('view_whole_audit', 'View the audit log of all projects'), ('manage_privacy', 'Manage erasures, legal holds and retention'), ('bar_everywhere', 'Quarantine releases and versions in all projects'), ('manage_whole_calendar', 'Manage freezes and change windows for all projects')], 'verbose_name': 'user', 'verbose_name_plural': 'users'},
        ),
        migrations.AlterField(
            model_name='apitoken',
            name='scopes',
            field=django.contrib.postgres.fields.ArrayField(base_field=models.CharField(choices=[('read', 'Read'), ('artifacts', 'Register artifact versions and add evidence'), ('releases', 'Create releases'), ('changes', 'Submit and withdraw change requests'), ('approve', 'Approve and reject'), ('admin', 'Manage projects, users, policies and service accounts')], max_length=20), size=None),
        ),
        migrations.AlterField(
            model_name='artifact',
            name='name',
            field=models.CharField(max_length=200, validators=[django.core.validators.RegexValidator('^[A-Za-z0-9]([A-Za-z0-9._/-]{0,198}[A-Za-z0-9])?\\Z', 'Use letters, digits, dots, hyphens, underscores and slashes. Start and end with a letter or digit.')]),
        ),
        migrations.AlterField(
            model_name='artifactversion',
            name='digest',
            field=models.CharField(max_length=71, validators=[django.core.validators.RegexValidator('^sha256:[0-9a-f]{64}\\Z', "Enter 'sha256:' followed by 64 lowercase hexadecimal digits.")]),
        ),
        migrations.AlterField(
            model_name='bar',
            name='digest',
            field=models.CharField(max_length=71, validators=[django.core.validators.RegexValidator('^sha256:[0-9a-f]{64}\\Z', "Enter 'sha256:' followed by 64 lowercase hexadecimal digits.")]),
        ),
        migrations.AlterField(
            model_name='environment',
            name='name',
            field=models.CharField(max_length=63, validators=[django.core.validators.RegexValidator('^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\\Z', 'Use 1 to 63 lowercase letters, digits and hyphens. Start and end with a letter or digit.')]),
        ),
        migrations.AlterField(
            model_name='identity',
            name='kind',
            field=models.CharField(choices=[('email', 'Email address'), ('scm_login', 'Git provider username'), ('mlflow', 'MLflow username')], max_length=10),
        ),
        migrations.AlterField(
            model_name='project',
            name='slug',
            field=models.CharField(max_length=63, unique=True, validators=[django.core.validators.RegexValidator('^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\\Z', 'Use 1 to 63 lowercase letters, digits and hyphens. Start and end with a letter or digit.')]),
        ),
        migrations.AlterField(
            model_name='role',
            name='slug',
            field=models.CharField(max_length=63, unique=True, validators=[django.core.validators.RegexValidator('^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\\Z', 'Use 1 to 63 lowercase letters, digits and hyphens. Start and end with a letter or digit.')]),
        ),
        migrations.AlterField(
            model_name='team',
            name='slug',
            field=models.CharField(max_length=63, unique=True, validators=[django.core.validators.RegexValidator('^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\\Z', 'Use 1 to 63 lowercase letters, digits and hyphens. Start and end with a letter or digit.')]),
        ),
        migrations.AlterField(
            model_name='user',
            name='kind',
            field=models.CharField(choices=[('person', 'Person'), ('service', 'Service account'), ('system', 'Gatehouse')], default='person', max_length=10),
        ),
        migrations.AlterConstraint(
            model_name='identity',
            name='an_identity_is_one_person',
            constraint=models.UniqueConstraint(models.F('kind'), django.db.models.functions.text.Lower('value'), name='an_identity_is_one_person', violation_error_message='This identity is already linked to another account.'),
        ),
        migrations.AlterConstraint(
            model_name='user',
            name='one_account_per_email',
            constraint=models.UniqueConstraint(django.db.models.functions.text.Lower('email'), condition=models.Q(('email', ''), _negated=True), name='one_account_per_email', violation_error_message='Another user already has this email address.'),
        ),
    ]
