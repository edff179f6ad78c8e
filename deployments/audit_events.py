"""What can happen while a change is carried out, each with its sentence."""

from audit.names import EventName


class DeploymentEvent(EventName):
    """Events of targets and deployments."""

    CLUSTER_CREATED = "deployments.cluster_created", "{actor} added the cluster {object}."
    TARGET_SET = "deployments.target_set", "{actor} set the {object}: {what}."
    TARGET_PREPARED = (
        "deployments.target_prepared",
        "{actor} let the portal make what is missing for the {object}: {what}.",
    )
    BINDING_ADDED = (
        "deployments.binding_added",
        "{actor} bound {artifact} to {workload} in the {object}.",
    )
    BINDING_REMOVED = (
        "deployments.binding_removed",
        "{actor} unbound {artifact} from {workload} in the {object}.",
    )
    STARTED = "deployments.started", "{worker} began the {object}."
    TAKEN_OVER = (
        "deployments.taken_over",
        "{worker} took over the {object} from {from_worker}, which fell silent.",
    )
    APPLIED = "deployments.applied", "{workload} was told to run {images}.", "done"
    ROLLED_OUT = "deployments.rolled_out", "{workload} is rolled out.", "done"
    SHIFTED = (
        "deployments.shifted",
        "{percent} % of the requests to {workload} went to the new model.",
    )
    PROMOTED = "deployments.promoted", "The new model serves {workload} alone: {images}."
    VERIFIED = "deployments.verified", "{workload} runs what was approved: {images}.", "done"
    NO_ANSWER = (
        "deployments.no_answer",
        "The target of the {object} did not answer (try {tries}): {why}",
        "error",
    )
    PUTTING_BACK = "deployments.putting_back", "The {object} is being put back: {why}", "rollback"
    PUT_BACK = "deployments.put_back", "{workload} was put back to {images}.", "rollback"
    POD_DELETED = (
        "deployments.pod_deleted",
        "Pod {pod} of {workload} was deleted because it blocked the rollback.",
        "rollback",
    )
    CALLED_OUT = "deployments.called_out", "The executor of the {object} was called at {host}."
    WAITING = "deployments.waiting", "The {object} waits for a report until {until}."
    REPORTED = (
        "deployments.reported",
        "The executor reported that the {object} {result}. {comment}",
    )
    ATTESTED = "deployments.attested", "{actor} attested that the {object} {result}. {comment}"
    WORD_ASKED = (
        "deployments.word_asked",
        "{object} has arrived, and waits until {until} for a person's word: {check}.",
    )
    CHECK_ANSWERED = (
        "deployments.check_answered",
        "{actor} said about the {object}: {check} {result}. {comment}",
    )
    CHECK_HELD = "deployments.check_held", "After the {object}: {check}. {said}", "done"
    SUCCEEDED = "deployments.succeeded", "The {object} succeeded."
    FAILED = "deployments.failed", "The {object} failed: {why}", "failed"
    ERRORED = "deployments.errored", "The {object} errored: {why}", "errored"
    WHAT_RUNS_CONFIRMED = (
        "deployments.what_runs_confirmed",
        "{actor} confirmed what runs after a restore. {what}",
    )
    SEEN_RUNNING = "deployments.seen_running", "What runs in {object} changed: {what}."
    OUT_OF_SIGHT = (
        "deployments.out_of_sight",
        "Nobody knows any more what runs in {object}: {why}",
        "error",
    )
    FOUND = "deployments.found", "In {object}: {what}", "not_approved"
    FINDING_CLOSED = "deployments.finding_closed", "{why} It was in {object}: {what}", "done"
    FINDING_ACCEPTED = (
        "deployments.finding_accepted",
        "{actor} accepted what was found in {object}: {what} {reason}",
    )
    NO_LONGER_ACCEPTED = (
        "deployments.no_longer_accepted",
        "The time for which it was accepted in {object} is over: {what}",
        "not_approved",
    )
