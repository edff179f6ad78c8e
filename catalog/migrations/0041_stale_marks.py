"""Add the bookkeeping of derived tables."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [
        ("catalog", "0040_config_change_review"),
    ]

    operations = [
        migrations.CreateModel(
            name="TableComparison",
            fields=[
                ("table_name", models.CharField(max_length=40, primary_key=True, serialize=False)),
                ("compared_at", models.DateTimeField()),
                ("differences", models.PositiveIntegerField()),
            ],
        ),
        migrations.CreateModel(
            name="StaleMark",
            fields=[
                (
                    "id",
                    models.BigAutoField(
                        auto_created=True, primary_key=True, serialize=False, verbose_name="ID"
                    ),
                ),
                ("table_name", models.CharField(max_length=40)),
                ("key", models.BigIntegerField()),
            ],
            options={
                "indexes": [models.Index(fields=["table_name", "key"], name="stale_marks_by_key")],
            },
        ),
    ]
