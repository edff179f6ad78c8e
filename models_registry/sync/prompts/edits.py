"""Detect edits of imported prompts. MLflow keeps the version number when the text changes."""

from collections.abc import Sequence

from django.db.models import QuerySet
from django.utils import timezone

from audit.recording.record import record
from catalog.artifacts.definition_diff import compare_definitions
from catalog.artifacts.definitions import compute_definition_digest
from catalog.models import Definition, Environment, Tier, User, get_system_user
from catalog.workers.enqueue import REEVALUATE_PROJECT_TASK, enqueue_task
from models_registry.audit_events import ModelEvent
from models_registry.clients.base import RemoteVersion
from models_registry.models import Finding, FindingKind, ModelVersion
from models_registry.models.finding import Severity
from models_registry.models.problems import VersionProblem
from models_registry.sync.findings import open_model_finding, resolve_model_findings
from models_registry.sync.prompts.tags import serialize_prompt
from models_registry.sync.serving import get_serving_environments


def describe_prompt_edit(row: ModelVersion, remote: RemoteVersion) -> str:
    """Return a message if the version is a prompt that differs from the imported one."""
    if not row.model.is_prompt:
        return ""
    digest = compute_definition_digest(serialize_prompt(remote.tags))
    if digest == row.digest:
        return ""
    return (
        f"The text or model configuration of the prompt {row} was edited in MLflow: its digest is "
        f"{digest[:19]}…, not {row.digest[:19]}…. Undo the edit, or register it as a new version."
    )


def record_prompt_edit(row: ModelVersion, remote: RemoteVersion, *, by: User) -> None:
    """Block an edited prompt, or unblock a restored one. Call from inside an action.

    An edit also opens a finding if the prompt is in a release. Others cannot have been approved.
    """
    mismatch = describe_prompt_edit(row, remote)
    if mismatch != row.mismatch and (mismatch or row.has_problem(VersionProblem.PROMPT_EDITED)):
        row.set_message("mismatch", mismatch, VersionProblem.PROMPT_EDITED if mismatch else None)
        row.evaluations_since = timezone.now()
        row.save(update_fields=["mismatch", "problems", "evaluations_since"])
        event = ModelEvent.VERSION_MISSED if mismatch else ModelEvent.VERSION_THERE_AGAIN
        record(
            event, subject=row, by=by, outcome="failure" if mismatch else "success", why=mismatch
        )
        enqueue_task(REEVALUATE_PROJECT_TASK, row.model.registry.project_id)
    if not mismatch:
        resolve_model_findings(row.model, _get_edit_findings(row), "The edit was undone.")
    elif row.artifact_version and row.artifact_version.releases.exists():
        _open_finding(row, remote, get_serving_environments(row), by=by)


def report_deployed_edit(
    row: ModelVersion, remote: RemoteVersion, deployed_to: Sequence[Environment]
) -> None:
    """Keep a finding open while an edited prompt is deployed, even if a user resolved it."""
    if deployed_to:
        _open_finding(row, remote, deployed_to, by=get_system_user())


def _get_edit_findings(row: ModelVersion) -> QuerySet[Finding]:
    return row.findings.filter(kind=FindingKind.VERSION_CHANGED, facts__has_key="diff")


def _open_finding(
    row: ModelVersion, remote: RemoteVersion, environments: Sequence[Environment], *, by: User
) -> None:
    document = serialize_prompt(remote.tags)
    digest = compute_definition_digest(document)
    if digest == row.digest or row.findings.open().filter(facts__after=digest).exists():
        return
    serving = sorted(environments, key=lambda place: place.tier != Tier.PRODUCTION)
    names = ", ".join(environment.name for environment in serving)
    when = f"while deployed to {names}" if serving else "after it was added to a release"
    is_production = serving and serving[0].tier == Tier.PRODUCTION
    finding = open_model_finding(
        row.model,
        FindingKind.VERSION_CHANGED,
        f"The prompt {row} was edited in MLflow {when}.",
        by=by,
        version=row,
        environment=next(iter(serving), None),
        severity=Severity.CRITICAL if is_production else Severity.HIGH,
        before=row.digest,
        after=digest,
    )
    # Added afterward, because the facts above are also those of the audit event.
    imported = Definition.objects.get(pk=row.artifact_version_id)
    finding.facts["diff"] = compare_definitions(imported.document, document)
    finding.save(update_fields=["facts"])
