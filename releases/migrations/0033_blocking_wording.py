from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("releases", "0032_waiver_scope_and_manual_uploaders")]

    operations = [
        migrations.AddField(
            model_name="changerequest",
            name="blocking_wording",
            field=models.PositiveSmallIntegerField(db_default=0, default=0, editable=False),
        ),
    ]
