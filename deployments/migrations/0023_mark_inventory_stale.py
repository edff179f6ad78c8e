"""Mark a project's stored inventory as stale when one of its inputs changes."""

from functools import partial

from django.db import migrations

from catalog.derived.triggers import mark_stale

on_change = partial(mark_stale, "inventory")

PROJECT = "SELECT {row}.project_id"
ENVIRONMENT = "SELECT project_id FROM catalog_environment WHERE id = {row}.environment_id"


class Migration(migrations.Migration):
    atomic = False  # lock one table at a time, because the previous version keeps writing

    dependencies = [
        ("catalog", "0041_stale_marks"),
        ("deployments", "0022_stored_inventory"),
        ("models_registry", "0022_workspaces_and_status_tags"),
        ("releases", "0052_change_summary"),
    ]

    operations = [
        on_change(source="catalog_project", keys="SELECT {row}.id", columns=["slug"], on_insert=False),
        on_change(
            source="catalog_environment",
            keys=PROJECT,
            columns=["project_id", "name", "tier", "position", "retired_at"],
        ),
        on_change(
            source="catalog_artifact",
            keys=PROJECT,
            columns=["project_id", "name", "kind"],
            on_insert=False,
        ),
        on_change(
            source="catalog_artifactversion",
            keys="SELECT project_id FROM catalog_artifact WHERE id = {row}.artifact_id",
            columns=["artifact_id", "version", "digest"],
        ),
        on_change(
            source="catalog_bar",
            keys="SELECT id FROM catalog_project WHERE {row}.everywhere OR id = {row}.project_id",
            columns=["project_id", "everywhere", "digest", "lifted_at"],
        ),
        on_change(
            source="models_registry_finding",
            keys=ENVIRONMENT,
            columns=[
                "environment_id",
                "model_id",
                "kind",
                "state",
                "severity",
                "sentence",
                "facts",
                "found_at",
            ],
        ),
        on_change(
            source="releases_evidence",
            keys=f"{PROJECT} WHERE {{row}}.kind IN ('sbom', 'vulnerabilities', 'sarif', 'vex')",
            columns=[
                "artifact_version_id",
                "release_id",
                "kind",
                "name",
                "named_by",
                "outcome",
                "facts",
                "added_at",
                "valid_until",
                "replaced_by_id",
                "spans_labels",
            ],
        ),
        # A report's components and findings are written in the same transaction as this row.
        on_change(
            source="releases_indexedreport",
            keys="SELECT project_id FROM releases_evidence WHERE id = {row}.evidence_id",
            columns=["is_complete", "format"],
        ),
        on_change(
            source="releases_waiver",
            keys=ENVIRONMENT,
            columns=[
                "change_request_id",
                "artifact_version_id",
                "gate",
                "scope",
                "waived_at",
                "needs_confirmation",
                "expires_at",
                "ended_at",
            ],
        ),
        # A waiver counts only if its gate read a scan.
        on_change(
            source="releases_gateresult",
            keys="SELECT e.project_id FROM releases_waiver w "
            "JOIN catalog_environment e ON e.id = w.environment_id "
            "WHERE w.change_request_id = {row}.change_request_id",
            columns=["name", "evidence_id"],
        ),
        on_change(
            source="deployments_target", keys=ENVIRONMENT, columns=["executor", "cluster_id"]
        ),
        on_change(
            source="deployments_snapshot",
            keys=ENVIRONMENT,
            columns=["seen_at", "is_known", "why_not"],
        ),
        on_change(
            source="deployments_deployment",
            keys=ENVIRONMENT,
            columns=["state", "started_at", "finished_at", "replaced_by"],
        ),
        on_change(
            source="deployments_deploymentstep",
            keys="SELECT e.project_id FROM deployments_deployment d "
            "JOIN catalog_environment e ON e.id = d.environment_id WHERE d.id = {row}.deployment_id",
            columns=["verb", "state", "record"],
        ),
    ]
