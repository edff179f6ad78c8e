"""Mark the secrets that forms create."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("secrets", "0005_exposed_secrets")]

    operations = [
        migrations.AddField(
            model_name="storedsecret",
            name="is_pasted",
            field=models.BooleanField(db_default=False, default=False),
        ),
    ]
