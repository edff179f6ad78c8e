import django.db.models.deletion
from django.conf import settings
from django.db import migrations, models

# Runs that used an approval before the upgrade must not hold the queue for seven days, and GitHub jobs that
# are waiting get the repository that their link contains.
BACKFILL = """
UPDATE releases_changerequest cr SET run_cleared_at = now()
FROM deployments_target t
WHERE t.environment_id = cr.environment_id AND t.executor = 'manual' AND cr.state IN ('queued', 'deploying')
    AND EXISTS (
        SELECT FROM deployment_gates_gaterequest g WHERE g.change_request_id = cr.number AND g.has_claimed
    );
UPDATE deployment_gates_gaterequest SET repository = left(split_part(link, '/actions/runs/', 1), 500)
WHERE state = 'waiting' AND strpos(link, '/actions/runs/') > 0;
"""


class Migration(migrations.Migration):
    dependencies = [
        ("deployment_gates", "0002_lent_tokens_and_named_environments"),
        ("deployments", "0013_replaced_deployments"),
        ("releases", "0030_pipeline_runs"),
        migrations.swappable_dependency(settings.AUTH_USER_MODEL),
    ]

    operations = [
        migrations.AddField(
            model_name="gaterequest",
            name="asked_by",
            field=models.ForeignKey(
                db_index=False,
                null=True,
                on_delete=django.db.models.deletion.PROTECT,
                related_name="+",
                to=settings.AUTH_USER_MODEL,
            ),
        ),
        migrations.AddField(
            model_name="gaterequest",
            name="repository",
            field=models.CharField(blank=True, db_default="", default="", max_length=500),
        ),
        migrations.RunSQL(BACKFILL, migrations.RunSQL.noop),
    ]
