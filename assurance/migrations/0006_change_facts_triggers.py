"""Mark the stored rows of change requests as stale. ``assurance.change_facts.staleness`` reads the marks."""

from django.db import migrations

from catalog.derived.triggers import mark_stale

REQUEST = "SELECT {row}.change_request_id"

# The signer and sequencer record events too, and cannot write marks. Events are never changed.
EVENT_TRIGGER = """
CREATE OR REPLACE FUNCTION event_marks_change() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO catalog_stalemark (table_name, key) VALUES ('change', substr(NEW.stream, 16)::bigint);
    RETURN NULL;
END
$$;
CREATE OR REPLACE TRIGGER audit_event_marks_change AFTER INSERT ON audit_event FOR EACH ROW
    WHEN (starts_with(NEW.stream, 'change-request/') AND NEW.stream ~ '^change-request/[0-9]{1,18}$')
    EXECUTE FUNCTION event_marks_change();
"""


class Migration(migrations.Migration):
    atomic = False  # lock one table at a time, because the previous version keeps writing

    dependencies = [
        ("assurance", "0005_change_facts"),
        ("audit", "0022_reword_labels"),
        ("catalog", "0041_stale_marks"),
        ("deployments", "0021_start_index"),
        ("models_registry", "0022_workspaces_and_status_tags"),
        ("releases", "0052_change_summary"),
    ]

    operations = [
        migrations.RunSQL(EVENT_TRIGGER, "DROP FUNCTION event_marks_change CASCADE"),
        mark_stale(
            "change",
            source="releases_changerequest",
            keys="SELECT {row}.number",
            columns=[
                "number",
                "project_id",
                "environment_id",
                "release_id",
                "kind",
                "reason",
                "requested_by_id",
                "requested_at",
                "state",
                "state_since",
                "policy_version_id",
                "statement_id",
                "rules",
                "running",
                "notices",
                "unknown_authors",
                "deployed_at",
                "takes_back_id",
                "imported",
                "report_only",
                "tests",
                "code_review",
            ],
        ),
        mark_stale(
            "change",
            source="releases_approval",
            keys=REQUEST,
            columns=[
                "change_request_id",
                "statement_id",
                "person_id",
                "person_name",
                "roles",
                "decision",
                "given_at",
                "voided_at",
            ],
        ),
        mark_stale(
            "change",
            source="releases_statement",
            keys=REQUEST,
            columns=["change_request_id", "digest", "document"],
            on_insert=False,
        ),
        mark_stale(
            "change",
            source="releases_gateresult",
            keys=REQUEST,
            columns=[
                "change_request_id",
                "name",
                "item_id",
                "outcome",
                "applicable",
                "evidence_id",
            ],
        ),
        mark_stale(
            "change",
            source="releases_contributor",
            keys=REQUEST,
            columns=["change_request_id", "person_id", "may_approve"],
        ),
        mark_stale(
            "change",
            source="releases_review",
            keys=REQUEST,
            columns=["change_request_id", "due_at", "reviewed_at"],
        ),
        mark_stale(
            "change", source="releases_override", keys=REQUEST, columns=["change_request_id"]
        ),
        mark_stale(
            "change",
            source="deployments_deploymentstep",
            keys="SELECT change_request_id FROM deployments_deployment"
            " WHERE id = {row}.deployment_id AND {row}.verb = 'verify'",
            columns=["deployment_id", "verb", "state", "record"],
        ),
        # A production change depends on its release's deployments to earlier environments.
        mark_stale(
            "change_release",
            source="deployments_deployment",
            keys="SELECT release_id FROM releases_changerequest WHERE number = {row}.change_request_id",
            columns=["change_request_id", "environment_id", "state", "started_at", "finished_at"],
        ),
        mark_stale(
            "change_release",
            source="releases_changerequest",
            keys="SELECT {row}.release_id",
            columns=["release_id", "report_only"],
            on_insert=False,
        ),
        mark_stale(
            "change_release",
            source="releases_release",
            keys="SELECT {row}.id",
            columns=["sealed_by_id"],
            on_insert=False,
        ),
        mark_stale(
            "change_release",
            source="releases_releaseitem",
            keys="SELECT {row}.release_id",
            columns=["release_id", "artifact_version_id"],
        ),
        mark_stale(
            "change_release",
            source="releases_evidence",
            keys="SELECT {row}.release_id",
            columns=["release_id", "kind", "added_at"],
        ),
        mark_stale(
            "change_version",
            source="releases_evidence",
            keys="SELECT {row}.artifact_version_id",
            columns=["artifact_version_id", "kind", "outcome", "added_at", "replaced_by_id"],
        ),
        mark_stale(
            "change_version",
            source="catalog_artifactversion",
            keys="SELECT {row}.id",
            columns=["authors", "authors_named_by", "registered_at"],
            on_insert=False,
        ),
        mark_stale(
            "change_version",
            source="models_registry_modelversion",
            keys="SELECT {row}.artifact_version_id",
            columns=["artifact_version_id"],
        ),
        # An import exempts its content from evidence in later changes.
        mark_stale(
            "change_project",
            source="releases_changerequest",
            keys="SELECT {row}.project_id WHERE {row}.imported IS NOT NULL",
            columns=["environment_id", "imported", "deployed_at"],
        ),
        mark_stale(
            "change_project",
            source="catalog_environment",
            keys="SELECT {row}.project_id",
            columns=["project_id", "tier", "position", "created_at", "retired_at"],
        ),
        mark_stale(
            "change_project",
            source="catalog_artifact",
            keys="SELECT {row}.project_id",
            columns=["kind"],
            on_insert=False,
        ),
        mark_stale(
            "change_project",
            source="catalog_artifactversion",
            keys="SELECT project_id FROM catalog_artifact WHERE id = {row}.artifact_id",
            columns=["artifact_id", "digest"],
            on_insert=False,
        ),
        mark_stale(
            "change_name",
            source="catalog_identity",
            keys="SELECT hashtext(lower({row}.value))",
            columns=["user_id", "kind", "value"],
        ),
        mark_stale(
            "change_name",
            source="catalog_user",
            keys="SELECT hashtext(lower({row}.email)) WHERE {row}.email <> ''",
            columns=["email"],
        ),
        mark_stale(
            "change_user",
            source="catalog_user",
            keys="SELECT {row}.id",
            columns=["kind", "pseudonym"],
            on_insert=False,
        ),
    ]
