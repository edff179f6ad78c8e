import django.contrib.postgres.fields
from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [
        ("catalog", "0046_invitation_assignments"),
    ]

    operations = [
        migrations.AlterField(
            model_name="apitoken",
            name="scopes",
            field=django.contrib.postgres.fields.ArrayField(
                base_field=models.CharField(
                    choices=[
                        ("read", "Read"),
                        ("artifacts", "Register artifact versions and add evidence"),
                        ("releases", "Create releases"),
                        ("changes", "Submit and withdraw change requests"),
                        ("deployments", "Only pick up and report deployments"),
                        ("snapshots", "Only report the live state"),
                        ("approve", "Approve and reject"),
                        ("admin", "Manage projects, users, policies and service accounts"),
                    ],
                    max_length=20,
                ),
                size=None,
            ),
        ),
    ]
