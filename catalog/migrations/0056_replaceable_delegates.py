from django.db import migrations


class Migration(migrations.Migration):
    """A removed delegate stays on record beside the next one. Every release checks under a lock."""

    dependencies = [("catalog", "0055_token_expiry_index")]

    operations = [
        migrations.RemoveConstraint(model_name="deputy", name="one_deputy_per_role_and_absence"),
    ]
