from django.db import migrations

# Earlier releases said only in the message that a gate had checked nothing.
MARK = """
UPDATE releases_gateresult SET applicable = false
WHERE outcome = 'pass' AND item_id IS NULL AND (
    detail IN (
        'This gate applies to no item of the release.',
        'This gate does not apply to any item in the release.',
        'This content was approved for this environment before.'
    )
    OR starts_with(detail, 'This rollback returns to the content of ')
)
"""


class Migration(migrations.Migration):
    dependencies = [("releases", "0046_applicable_gates_and_risks")]

    operations = [migrations.RunSQL(MARK, migrations.RunSQL.noop)]
