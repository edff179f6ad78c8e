from django.db import migrations


def find_who_set_destinations(apps, schema_editor):
    """Take from the audit log who last changed each address or secret."""
    subscriptions = apps.get_model("notifications", "Subscription").objects.filter(ended_at=None)
    users = apps.get_model("catalog", "User").objects
    changes = apps.get_model("audit", "Event").objects.filter(
        type="notifications.changed", facts__data__changed__has_any_keys=["address", "secret"]
    )
    for stream, actor in dict(changes.order_by("pk").values_list("stream", "actor")).items():
        subscriptions.filter(pk=stream.rpartition("/")[2]).update(
            destination_set_by=users.filter(pseudonym=actor).first()
        )


class Migration(migrations.Migration):

    dependencies = [
        ("audit", "0021_alarms_after_a_restore"),
        ("notifications", "0004_paused_subscriptions"),
    ]

    operations = [migrations.RunPython(find_who_set_destinations, migrations.RunPython.noop)]
