from django.db import migrations, models


class Migration(migrations.Migration):

    dependencies = [
        ('deployments', '0023_mark_inventory_stale'),
    ]

    operations = [
        migrations.AddField(
            model_name='targettest',
            name='model_references',
            field=models.JSONField(db_default=models.Value([], models.JSONField()), default=list),
        ),
        migrations.AddField(
            model_name='target',
            name='model_bindings',
            field=models.JSONField(blank=True, db_default=models.Value([], models.JSONField()), default=list),
        ),
    ]
