import django.db.models.deletion
from django.conf import settings
from django.contrib.postgres.fields import ArrayField
from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [
        ("releases", "0048_report_platform"),
        migrations.swappable_dependency(settings.AUTH_USER_MODEL),
    ]

    operations = [
        migrations.AddField(
            model_name="changerequest",
            name="rejected_commits",
            field=ArrayField(
                models.CharField(max_length=64), blank=True, editable=False, null=True
            ),
        ),
        migrations.AddField(
            model_name="changerequest",
            name="unknown_authors",
            field=models.JSONField(blank=True, editable=False, null=True),
        ),
        migrations.AddField(
            model_name="contributor",
            name="may_approve",
            field=models.BooleanField(db_default=False, default=False),
        ),
        migrations.AddField(
            model_name="waiver",
            name="confirmed_by",
            field=models.ForeignKey(
                blank=True,
                null=True,
                on_delete=django.db.models.deletion.PROTECT,
                related_name="+",
                to=settings.AUTH_USER_MODEL,
            ),
        ),
        migrations.AddField(
            model_name="waiver",
            name="needs_confirmation",
            field=models.BooleanField(db_default=False, default=False),
        ),
        migrations.AlterField(
            model_name="approval",
            name="decision",
            field=models.CharField(
                choices=[
                    ("approved", "Approved"),
                    ("rejected", "Rejected"),
                    ("confirmed", "Confirmed"),
                ],
                max_length=10,
            ),
        ),
    ]
