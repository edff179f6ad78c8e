from django.db import migrations


class Migration(migrations.Migration):

    dependencies = [
        ("audit", "0021_alarms_after_a_restore"),
        ("secrets", "0002_bind_existing_references"),
    ]

    operations = [
        migrations.RunSQL(
            """
            CREATE CONSTRAINT TRIGGER secrets_secretbinding_needs_an_event
                AFTER INSERT OR DELETE OR UPDATE ON secrets_secretbinding
                DEFERRABLE INITIALLY DEFERRED
                FOR EACH ROW EXECUTE FUNCTION audit_require_event('secret-binding', 'id');
            """,
            "DROP TRIGGER secrets_secretbinding_needs_an_event ON secrets_secretbinding;",
        ),
    ]
