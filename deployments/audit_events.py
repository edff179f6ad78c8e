"""Audit event types for targets, deployments and findings, with their descriptions."""

from audit.recording.event_types import EventName


class DeploymentEvent(EventName):
    """Events of targets and deployments."""

    CLUSTER_CREATED = "deployments.cluster_created", "{actor} added the cluster {object}."
    CLUSTER_CHANGED = "deployments.cluster_changed", "{actor} changed the cluster {object}: {what}."
    CLUSTER_REMOVED = "deployments.cluster_removed", "{actor} removed the cluster {object}."
    TARGET_SET = "deployments.target_set", "{actor} set the {object}: {what}."
    TARGET_PREPARED = (
        "deployments.target_prepared",
        "{actor} requested the creation of missing resources for the {object}: {what}.",
    )
    BINDING_ADDED = (
        "deployments.binding_added",
        "{actor} bound {artifact} to {workload} in the {object}.",
    )
    BINDING_REMOVED = (
        "deployments.binding_removed",
        "{actor} unbound {artifact} from {workload} in the {object}.",
    )
    STARTED = "deployments.started", "{worker} started the {object}."
    REPORT_ONLY_STARTED = (
        "deployments.report_only_started",
        "The {object} started in report-only mode, without approval. Blockers: {would_block}.",
        "report_only",
    )
    REPORT_ONLY_UNREGISTERED = (
        "deployments.report_only_unregistered",
        "{actor} started deploying version {version}, which has no release, to {object} in report-only mode.",
        "report_only",
    )
    PIPELINE_STARTED = (
        "deployments.pipeline_started",
        "The deployment job for {object} was started through {tool}.",
    )
    PIPELINE_START_FAILED = (
        "deployments.pipeline_start_failed",
        "No deployment job has picked up {object}: {why}",
        "error",
    )
    PIPELINE_START_RETRIED = (
        "deployments.pipeline_start_retried",
        "{actor} retried the start of the deployment job for {object}.",
    )
    PIPELINE_RUN_NEEDED = (
        "deployments.pipeline_run_needed",
        "{object} can be deployed, but no pipeline run is waiting for it.",
    )
    CLAIMED = "deployments.claimed", "A pipeline job of {actor} picked up the {object}."
    TAKEN_OVER = (
        "deployments.taken_over",
        "{worker} took over the {object} from {from_worker}, whose lease expired.",
    )
    FILE_VERIFIED = (
        "deployments.file_verified",
        "The pipeline job verified that its copy of {artifact} is {digest}.",
    )
    FILE_DIFFERED = (
        "deployments.file_differed",
        "The pipeline job's copy of {artifact} was {local}, but the release has {digest}.",
    )
    MIGRATED = "deployments.migrated", "The migration Job {job} completed with {images}.", "done"
    APPLIED = "deployments.applied", "{workload} was updated to {images}.", "done"
    ROLLED_OUT = "deployments.rolled_out", "{workload} was rolled out.", "done"
    SHIFTED = (
        "deployments.shifted",
        "{percent}% of the traffic to {workload} was routed to the new model.",
    )
    PROMOTED = (
        "deployments.promoted",
        "The new model now receives all traffic to {workload}: {images}.",
    )
    VERIFIED = (
        "deployments.verified",
        "{workload} was checked and references the approved version: {images}.",
        "done",
    )
    TARGET_UNAVAILABLE = (
        "deployments.no_answer",
        "The target of the {object} did not respond (attempt {tries}): {why}",
        "error",
    )
    STOP_REQUESTED = (
        "deployments.stop_requested",
        "{actor} stopped the {object}. {reason}",
        "rollback",
    )
    DECLARED_LOST = (
        "deployments.declared_lost",
        "{actor} declared the {object} lost. {reason}",
        "errored",
    )
    ROLLBACK_STARTED = (
        "deployments.putting_back",
        "The {object} is being rolled back: {why}",
        "rollback",
    )
    WORKLOAD_ROLLED_BACK = (
        "deployments.put_back",
        "{workload} was rolled back to {images}.",
        "rollback",
    )
    POD_DELETED = (
        "deployments.pod_deleted",
        "Pod {pod} of {workload} was deleted because it blocked the rollback.",
        "rollback",
    )
    WEBHOOK_SENT = "deployments.called_out", "The webhook for the {object} was sent to {host}."
    WAITING = "deployments.waiting", "The {object} is waiting for a result until {until}."
    REPORTED = (
        "deployments.reported",
        "The executor reported that the {object} {result}. {comment}",
    )
    ATTESTED = "deployments.attested", "{actor} reported that the {object} {result}. {comment}"
    VERIFICATION_REQUESTED = (
        "deployments.word_asked",
        "{object} was rolled out and requires manual verification by {until}: {check}.",
    )
    VERIFICATION_REPORTED = (
        "deployments.check_answered",
        "{actor} reported a verification result for the {object}: {check} {result}. {comment}",
    )
    CHECK_PASSED = (
        "deployments.check_held",
        "A post-deploy check passed for the {object}: {check}. {said}",
        "done",
    )
    SUCCEEDED = "deployments.succeeded", "The {object} succeeded."
    FAILED = "deployments.failed", "The {object} failed: {why}", "failed"
    ERRORED = "deployments.errored", "The {object} errored: {why}", "errored"
    LIVE_STATE_CONFIRMED = (
        "deployments.what_runs_confirmed",
        "{actor} resumed deployments after a restore. {what}",
    )
    LIVE_STATE_CHANGED = "deployments.seen_running", "The live state of {object} changed: {what}."
    LIVE_STATE_UNKNOWN = (
        "deployments.out_of_sight",
        "The live state of {object} became unknown: {why}",
        "error",
    )
    SOURCE_ADDED = (
        "deployments.source_added",
        "{actor} started sending snapshots of {object} as the source {source}, every {seconds} seconds.",
    )
    SOURCE_CHANGED = (
        "deployments.source_changed",
        "{actor} set the interval of the source {source} in {object} to {seconds} seconds.",
    )
    SOURCE_EXCLUDED_PATHS = (
        "deployments.source_excluded_paths",
        "{actor} started leaving {patterns} out of the snapshots from the source {source} in {object}.",
    )
    SOURCE_OVERDUE = (
        "deployments.source_overdue",
        "A source of {object} missed its report at {due_at}.",
        "error",
    )
    SOURCE_RETIRED = (
        "deployments.source_retired",
        "{actor} retired the source {source} in {object}. {reason}",
    )
    ARTIFACT_RETIRED = (
        "deployments.artifact_retired",
        "{actor} retired {artifact} from {object}. {reason}",
    )
    STATE_CONFIRMED = (
        "deployments.state_confirmed",
        "After an unsuccessful deployment, {object} was observed running the approved {artifacts}.",
    )
    CONFIGURATION_RECORDED = (
        "deployments.configuration_recorded",
        "The configuration baseline of {object} was recorded {what}.",
    )
    FINDING_OPENED = "deployments.found", "A finding was opened in {object}: {what}", "not_approved"
    FINDING_ESCALATED = (
        "deployments.finding_escalated",
        "The severity of a finding in {object} rose to {severity}: {what}",
        "not_approved",
    )
    FINDING_RETURNED = (
        "deployments.finding_returned",
        "A resolved finding in {object} was detected again: {what}",
        "not_approved",
    )
    ACCEPTANCE_APPLIED = (
        "deployments.acceptance_applied",
        "An earlier risk acceptance covers a finding in {object}: {what}",
    )
    FINDING_EXPLOITED = (
        "deployments.finding_exploited",
        "A vulnerability in {object} is now known to be exploited: {what}",
        "not_approved",
    )
    FINDING_CLOSED = (
        "deployments.finding_closed",
        "A finding in {object} was resolved. {why} Finding: {what}",
        "done",
    )
    FINDING_ACCEPTED = (
        "deployments.finding_accepted",
        "{actor} accepted the risk of a finding in {object}: {what} {reason}",
    )
    FINDING_ASSIGNED = (
        "deployments.finding_assigned",
        "{actor} became the assignee of finding {finding} in {object}.",
    )
    ACCEPTANCE_ENDED = (
        "deployments.finding_acceptance_ended",
        "A risk acceptance in {object} ended, because the vulnerability is now known to be exploited.",
        "not_approved",
    )
    ACCEPTANCE_EXPIRED = (
        "deployments.no_longer_accepted",
        "The risk acceptance for a finding in {object} expired: {what}",
        "not_approved",
    )
