"""Drop the triggers that kept 0.5.0 from ignoring a rule's `when`. It no longer runs on this schema."""

from importlib import import_module

from django.db import migrations

GUARDS = import_module("releases.migrations.0061_guard_conditions").Migration.operations[0]


class Migration(migrations.Migration):
    atomic = False  # lock one table at a time, because the previous version keeps writing

    dependencies = [("releases", "0075_model_sweeps")]

    operations = [
        migrations.RunSQL(
            "DROP TRIGGER IF EXISTS guard_exemption ON releases_changerequest",
            migrations.RunSQL.noop,
        ),
        migrations.RunSQL(
            "DROP TRIGGER IF EXISTS guard_activation ON releases_policyactivation",
            migrations.RunSQL.noop,
        ),
        migrations.RunSQL(
            "DROP FUNCTION IF EXISTS releases_guard_exemption, releases_guard_activation,"
            " releases_has_conditions CASCADE",
            GUARDS.sql,
        ),
    ]
