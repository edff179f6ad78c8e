from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("releases", "0054_composed_releases")]

    operations = [
        migrations.AddField(
            model_name="changerequest",
            name="partly_rolled_back",
            field=models.BooleanField(db_default=False, default=False),
        ),
    ]
