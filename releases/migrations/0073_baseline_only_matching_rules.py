from django.db import migrations, models


class Migration(migrations.Migration):

    dependencies = [
        ('releases', '0072_rollbacks_index'),
    ]

    operations = [
        migrations.AddField(
            model_name='baselinepolicy',
            name='only_matching_rules',
            field=models.BooleanField(db_default=False, default=False),
        ),
    ]
