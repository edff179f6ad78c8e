from django.contrib.postgres.operations import AddIndexConcurrently
from django.db import migrations, models


class Migration(migrations.Migration):
    atomic = False  # pipelines keep submitting requests meanwhile

    dependencies = [("releases", "0071_immediate_rollbacks")]

    operations = [
        AddIndexConcurrently(
            model_name="changerequest",
            index=models.Index(
                condition=models.Q(("kind", "rollback")),
                fields=["environment", "state_since"],
                name="rollbacks_of_environment",
            ),
        ),
    ]
