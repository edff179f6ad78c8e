from django.contrib.postgres.operations import AddIndexConcurrently
from django.db import migrations, models


class Migration(migrations.Migration):
    atomic = False  # pipelines keep exchanging tokens meanwhile

    dependencies = [("catalog", "0054_expiry_and_retired_teams")]

    operations = [
        AddIndexConcurrently(
            model_name="apitoken",
            index=models.Index(fields=["expires_at"], name="api_token_expiry"),
        ),
    ]
