from django.db import migrations, models


class Migration(migrations.Migration):

    dependencies = [
        ('deployment_gates', '0003_repository_and_account'),
    ]

    operations = [
        migrations.AlterField(
            model_name='gaterequest',
            name='state',
            field=models.CharField(choices=[('waiting', 'Waiting'), ('approved', 'Approved'), ('rejected', 'Rejected'), ('expired', 'Expired')], default='waiting', max_length=10),
        ),
    ]
