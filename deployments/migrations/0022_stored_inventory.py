"""Store what runs in each environment. A sweep fills the tables."""

import django.contrib.postgres.fields
import django.db.models.deletion
from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [
        ("catalog", "0041_stale_marks"),
        ("deployments", "0021_start_index"),
    ]

    operations = [
        migrations.CreateModel(
            name="EnvironmentSummary",
            fields=[
                (
                    "environment",
                    models.OneToOneField(
                        db_constraint=False,
                        on_delete=django.db.models.deletion.DO_NOTHING,
                        primary_key=True,
                        related_name="summary",
                        serialize=False,
                        to="catalog.environment",
                    ),
                ),
                (
                    "critical",
                    django.contrib.postgres.fields.ArrayField(
                        base_field=models.TextField(), size=None
                    ),
                ),
                ("has_gaps", models.BooleanField()),
                ("has_problem", models.BooleanField()),
                ("valid_until", models.DateTimeField(null=True)),
                ("index_format", models.PositiveSmallIntegerField()),
                (
                    "project",
                    models.ForeignKey(
                        db_constraint=False,
                        on_delete=django.db.models.deletion.DO_NOTHING,
                        related_name="+",
                        to="catalog.project",
                    ),
                ),
            ],
        ),
        migrations.CreateModel(
            name="EnvironmentVulnerability",
            fields=[
                (
                    "id",
                    models.BigAutoField(
                        auto_created=True, primary_key=True, serialize=False, verbose_name="ID"
                    ),
                ),
                ("tier", models.CharField(max_length=20)),
                ("name", models.TextField()),
                ("rank", models.PositiveSmallIntegerField()),
                ("is_exploited", models.BooleanField()),
                ("is_fixable", models.BooleanField()),
                ("is_suppressed", models.BooleanField()),
                ("first_package", models.BigIntegerField()),
                ("last_package", models.BigIntegerField()),
                (
                    "environment",
                    models.ForeignKey(
                        db_constraint=False,
                        db_index=False,
                        on_delete=django.db.models.deletion.DO_NOTHING,
                        related_name="+",
                        to="catalog.environment",
                    ),
                ),
                (
                    "project",
                    models.ForeignKey(
                        db_constraint=False,
                        on_delete=django.db.models.deletion.DO_NOTHING,
                        related_name="+",
                        to="catalog.project",
                    ),
                ),
            ],
            options={
                "verbose_name_plural": "environment vulnerabilities",
            },
        ),
        migrations.CreateModel(
            name="InventoryEntry",
            fields=[
                (
                    "id",
                    models.BigAutoField(
                        auto_created=True, primary_key=True, serialize=False, verbose_name="ID"
                    ),
                ),
                ("tier", models.CharField(max_length=20)),
                ("project_slug", models.TextField()),
                ("environment_name", models.TextField()),
                ("environment_position", models.PositiveIntegerField()),
                ("position", models.PositiveIntegerField()),
                ("artifact", models.TextField(blank=True)),
                ("version_id", models.BigIntegerField(null=True)),
                ("version", models.TextField(blank=True)),
                ("digest", models.TextField(blank=True)),
                ("deployment_id", models.BigIntegerField(null=True)),
                ("number", models.BigIntegerField(null=True)),
                ("release_id", models.BigIntegerField(null=True)),
                ("arrived_at", models.DateTimeField(null=True)),
                ("state", models.TextField(blank=True)),
                ("doubts", models.JSONField()),
                ("reports", models.JSONField()),
                (
                    "observation",
                    models.CharField(
                        blank=True,
                        choices=[("watcher", "Watcher"), ("polling", "Polling")],
                        max_length=7,
                    ),
                ),
                ("scanned_at", models.DateTimeField(null=True)),
                ("sbom_at", models.DateTimeField(null=True)),
                ("has_doubts", models.BooleanField()),
                ("is_unindexed", models.BooleanField()),
                ("lacks_sbom", models.BooleanField()),
                ("lacks_scan", models.BooleanField()),
                ("lacks_cves", models.BooleanField()),
                (
                    "environment",
                    models.ForeignKey(
                        db_constraint=False,
                        db_index=False,
                        on_delete=django.db.models.deletion.DO_NOTHING,
                        related_name="+",
                        to="catalog.environment",
                    ),
                ),
                (
                    "project",
                    models.ForeignKey(
                        db_constraint=False,
                        on_delete=django.db.models.deletion.DO_NOTHING,
                        related_name="+",
                        to="catalog.project",
                    ),
                ),
            ],
            options={
                "verbose_name_plural": "inventory entries",
            },
        ),
        migrations.CreateModel(
            name="RunningReport",
            fields=[
                (
                    "id",
                    models.BigAutoField(
                        auto_created=True, primary_key=True, serialize=False, verbose_name="ID"
                    ),
                ),
                ("tier", models.CharField(max_length=20)),
                ("evidence_id", models.BigIntegerField(db_index=True)),
                (
                    "entry",
                    models.ForeignKey(
                        db_constraint=False,
                        on_delete=django.db.models.deletion.DO_NOTHING,
                        related_name="+",
                        to="deployments.inventoryentry",
                    ),
                ),
                (
                    "environment",
                    models.ForeignKey(
                        db_constraint=False,
                        db_index=False,
                        on_delete=django.db.models.deletion.DO_NOTHING,
                        related_name="+",
                        to="catalog.environment",
                    ),
                ),
                (
                    "project",
                    models.ForeignKey(
                        db_constraint=False,
                        on_delete=django.db.models.deletion.DO_NOTHING,
                        related_name="+",
                        to="catalog.project",
                    ),
                ),
            ],
            options={
                "abstract": False,
            },
        ),
    ]
