from django.db import migrations


class Migration(migrations.Migration):

    dependencies = [
        ("portal", "0002_search_indexes"),
        ("trains", "0001_initial"),
    ]

    operations = [
        migrations.RunSQL(
            "CREATE INDEX search_train_name ON trains_releasetrain "
            "USING gin (lower(name) gin_trgm_ops) WITH (gin_pending_list_limit = 128)",
            "DROP INDEX search_train_name",
        ),
    ]
