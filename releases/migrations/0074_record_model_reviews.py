from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("releases", "0073_baseline_only_matching_rules")]

    operations = [
        migrations.AddField(
            model_name="changerecord", name="model_reviews", field=models.JSONField(null=True)
        ),
    ]
