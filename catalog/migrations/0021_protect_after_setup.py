from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [
        ("catalog", "0020_starting_commit_and_delegation_time"),
    ]

    operations = [
        migrations.AddField(
            model_name="environment",
            name="protect_after_setup",
            field=models.BooleanField(db_default=False, default=False, editable=False),
        ),
    ]
