"""Retire an artifact from an environment, such as after it was renamed or shut down."""

from audit.recording.record import record
from catalog.db.locking import lock_row
from catalog.db.validation import check_reason
from catalog.errors import InvalidState
from catalog.models import Artifact, Environment, User
from catalog.permissions import Permission, check_not_archived_or_retired, require_permission
from catalog.protection.review import require_second_approver, reviewed_action
from catalog.workers.enqueue import RECHECK_PROJECT_TASK, enqueue_task
from common.governance import Safeguard, governed
from deployments.audit_events import DeploymentEvent
from deployments.findings.kinds import manual_fix, not_running
from deployments.findings.transitions import close_finding
from deployments.lifecycle.queue import enqueue_environment_reevaluation
from deployments.lifecycle.state_history import record_history
from deployments.sources.live_state import combine_reports
from deployments.targets.change_lock import require_no_deployment_in_progress
from models_registry.models import Finding
from releases.changes.queue import enqueue_overdue_check
from releases.contents.deployed_versions import find_possible_versions
from releases.models.artifact_retirement import ArtifactRetirement


@governed(Safeguard.SECOND_PERSON)
@reviewed_action("retire_artifact")
def retire_artifact(
    environment: Environment, *, artifact: str, reason: str, by: User
) -> ArtifactRetirement:
    """Remove the artifact from the approved state. Nothing is stopped, and its history stays.

    Raises:
        NotPermitted: without ``manage_project``.
        InvalidInput: the reason is empty.
        InvalidState: the artifact is not deployed there.
        DeploymentInProgress: a deployment to the environment is in progress.
        ApprovalRequired: the environment is protected, so the change was saved as a proposal.
    """
    environment = lock_row(environment)
    require_permission(Permission.MANAGE_PROJECT, by, environment.project)
    check_not_archived_or_retired(environment)
    reason = check_reason(reason, required_message="Enter a reason for retiring the artifact.")
    require_no_deployment_in_progress(environment)
    row = Artifact.objects.filter(project=environment.project_id).named(artifact).first()
    deployed = find_possible_versions([environment.pk], [row.pk]) if row else []
    if row is None or not deployed:
        raise InvalidState(f"{artifact} is not deployed to {environment.name}.")
    if environment.protected:
        require_second_approver(
            summary=f"Retire {row.display_name} from {environment}",
            before={"state": ", ".join(f"{run.version} (CR-{run.number})" for run in deployed)},
            after={"state": "retired", "reason": reason},
            permission=Permission.MANAGE_PROJECT,
            project=environment.project,
            environments=[environment],
        )
    retirement = ArtifactRetirement.objects.create(environment=environment, artifact=row)
    record_history(environment.pk)
    record(
        DeploymentEvent.ARTIFACT_RETIRED,
        subject=environment,
        by=by,
        private={"reason": reason},
        artifact=row.display_name,
        digest=deployed[0].version.digest,
    )
    obsolete = Finding.objects.unsettled().filter(
        environment=environment, kind__in=[not_running.KIND.name, manual_fix.KIND.name]
    )
    for finding in obsolete.filter(facts__artifact=row.name):
        close_finding(finding, "The artifact was retired.")
    combine_reports(environment)
    enqueue_environment_reevaluation(environment.pk)
    enqueue_task(RECHECK_PROJECT_TASK, environment.project_id)
    enqueue_overdue_check(environment.project_id)
    return retirement
