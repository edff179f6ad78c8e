import django.core.validators
from django.db import migrations, models


class Migration(migrations.Migration):

    dependencies = [
        ('deployments', '0013_replaced_deployments'),
    ]

    operations = [
        migrations.AlterField(
            model_name='cluster',
            name='credentials',
            field=models.CharField(blank=True, max_length=100, validators=[django.core.validators.RegexValidator('^[A-Za-z0-9]([A-Za-z0-9._-]{0,98}[A-Za-z0-9])?\\Z', 'Enter a file name without a path, using letters, digits, dots, hyphens and underscores.')]),
        ),
        migrations.AlterField(
            model_name='cluster',
            name='name',
            field=models.CharField(max_length=63, unique=True, validators=[django.core.validators.RegexValidator('^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\\Z', 'Use 1 to 63 lowercase letters, digits and hyphens, starting and ending with a letter or digit.')]),
        ),
        migrations.AlterField(
            model_name='deployment',
            name='state',
            field=models.CharField(choices=[('running', 'Running'), ('waiting', 'Waiting for result'), ('succeeded', 'Succeeded'), ('failed', 'Failed'), ('errored', 'Errored')], default='running', max_length=10),
        ),
        migrations.AlterField(
            model_name='deploymentstep',
            name='verb',
            field=models.CharField(choices=[('plan', 'Plan'), ('apply', 'Apply'), ('roll_out', 'Roll out'), ('shift', 'Shift traffic'), ('promote', 'Promote'), ('verify', 'Verify'), ('put_back', 'Roll back'), ('call', 'Send webhook'), ('attest', 'Wait for the result')], max_length=20),
        ),
        migrations.AlterField(
            model_name='target',
            name='namespace',
            field=models.CharField(blank=True, max_length=63, validators=[django.core.validators.RegexValidator('^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\\Z', 'Use 1 to 63 lowercase letters, digits and hyphens, starting and ending with a letter or digit.')]),
        ),
        migrations.AlterField(
            model_name='target',
            name='webhook_secret',
            field=models.CharField(blank=True, max_length=100, validators=[django.core.validators.RegexValidator('^[A-Za-z0-9]([A-Za-z0-9._-]{0,98}[A-Za-z0-9])?\\Z', 'Enter a file name without a path, using letters, digits, dots, hyphens and underscores.')]),
        ),
        migrations.AlterField(
            model_name='targettest',
            name='result',
            field=models.CharField(blank=True, choices=[('', 'Testing'), ('ready', 'Connected'), ('refused', 'Failed'), ('no_answer', 'No response')], max_length=10),
        ),
        migrations.AlterField(
            model_name='workloadbinding',
            name='container',
            field=models.CharField(blank=True, max_length=63, validators=[django.core.validators.RegexValidator('^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\\Z', 'Use 1 to 63 lowercase letters, digits and hyphens, starting and ending with a letter or digit.')]),
        ),
        migrations.AlterField(
            model_name='workloadbinding',
            name='model_format',
            field=models.CharField(blank=True, max_length=40, validators=[django.core.validators.RegexValidator('^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\\Z', 'Use 1 to 63 lowercase letters, digits and hyphens, starting and ending with a letter or digit.')]),
        ),
        migrations.AlterField(
            model_name='workloadbinding',
            name='runtime',
            field=models.CharField(blank=True, max_length=63, validators=[django.core.validators.RegexValidator('^[a-z0-9]([a-z0-9.-]{0,61}[a-z0-9])?\\Z', 'Use a valid Kubernetes name: 1 to 63 lowercase letters, digits, dots and hyphens.')]),
        ),
        migrations.AlterField(
            model_name='workloadbinding',
            name='workload',
            field=models.CharField(max_length=63, validators=[django.core.validators.RegexValidator('^[a-z0-9]([a-z0-9.-]{0,61}[a-z0-9])?\\Z', 'Use a valid Kubernetes name: 1 to 63 lowercase letters, digits, dots and hyphens.')]),
        ),
    ]
