from django.contrib.postgres.operations import AddIndexConcurrently
from django.db import migrations, models
from django.db.models.functions import Upper


class Migration(migrations.Migration):
    atomic = False  # users keep signing in

    dependencies = [("catalog", "0032_platform_digest_index")]

    operations = [
        AddIndexConcurrently("user", models.Index(Upper("username"), name="user_by_upper_username")),
        AddIndexConcurrently("user", models.Index(Upper("email"), name="user_by_upper_email")),
        AddIndexConcurrently("user", models.Index(Upper("full_name"), name="user_by_upper_full_name")),
        AddIndexConcurrently("user", models.Index(fields=["email"], name="user_by_email")),
        AddIndexConcurrently("identity", models.Index(Upper("value"), name="identity_by_upper_value")),
    ]
