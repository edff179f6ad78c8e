"""Audit events for models, registries and retraining."""

from audit.recording.event_types import EventName


class ModelEvent(EventName):
    """Model and registry events."""

    REGISTRY_CREATED = (
        "models_registry.registry_created",
        "{actor} added the model registry {object} at {host}, for models named {pattern}.",
    )
    REGISTRY_CHANGED = (
        "models_registry.registry_changed",
        "{actor} changed the model registry {object}: {what}.",
    )
    SYNC_REQUESTED = "models_registry.sync_requested", "{actor} requested a sync of {object}."
    SYNC_FAILED = (
        "models_registry.sync_failed",
        "Sync of model registry {object} failed: {why}",
    )
    SYNC_RECOVERED = (
        "models_registry.sync_recovered",
        "Sync of model registry {object} recovered.",
    )
    MODEL_TAKEN_IN = (
        "models_registry.model_taken_in",
        "Model {object} was imported from the registry as artifact {artifact}.",
    )
    MODEL_CHANGED = (
        "models_registry.model_changed",
        "The model {object} changed in the registry: {what}.",
    )
    VERSION_TAKEN_IN = (
        "models_registry.version_taken_in",
        "Model version {object} was discovered in the registry.",
    )
    VERSION_COMPLETED = (
        "models_registry.version_completed",
        "Import of {object} completed with digest {digest}. {basis}",
    )
    VERSION_VOUCHED = "models_registry.version_vouched", "{actor} vouched for {object}."
    VERSION_CHANGED = "models_registry.version_changed", "{object} changed in the registry: {what}."
    METRIC_REFRESH_REQUESTED = (
        "models_registry.metric_refresh_requested",
        "{actor} requested the latest metrics of {object}.",
    )
    METRICS_UPDATED = (
        "models_registry.metrics_updated",
        "A later evaluation of {object} was imported: {what}.",
    )
    METRICS_CORRECTED = (
        "models_registry.metrics_corrected",
        "The metrics of {object} were imported again after an upgrade: {what}.",
    )
    PLOTS_IMPORTED = "models_registry.plots_imported", "Plots of {object} were imported: {what}."
    VERSION_MISSED = "models_registry.version_missed", "Deployment of {object} is blocked: {why}"
    VERSION_THERE_AGAIN = (
        "models_registry.version_there_again",
        "{object} in the registry matches the imported version again.",
    )
    FOUND = "models_registry.found", "{what}"
    FINDING_ESCALATED = (
        "models_registry.finding_escalated",
        "A finding is critical because it affects {environment}: {what}",
    )
    FINDING_SETTLED = (
        "models_registry.finding_settled",
        "{actor} resolved the finding: {what} {comment}",
    )
    ALIAS_CHOSEN = (
        "models_registry.alias_chosen",
        "{actor} set the model alias of {object} to {alias}.",
    )
    ALIAS_ORDERED = (
        "models_registry.alias_ordered",
        (
            "Update of alias {alias} of {object} to version {version} was queued after "
            "verification in {environment} ({change_request})."
        ),
    )
    ALIAS_SET = (
        "models_registry.alias_set",
        "The alias {alias} of {object} was set to version {version} in the registry.",
    )
    ALIAS_LEFT = (
        "models_registry.alias_left",
        "Update of alias {alias} of {object} to version {version} was canceled: {why}",
    )
    ALIAS_REFUSED = (
        "models_registry.alias_refused",
        "The alias {alias} of {object} was not set to version {version}: {why}",
    )


class RetrainingEvent(EventName):
    """Events of retraining."""

    TRIGGER_CREATED = (
        "models_registry.trigger_created",
        "{actor} created a retraining trigger for {whose}: {kind} at {host}.",
    )
    TRIGGER_CHANGED = (
        "models_registry.trigger_changed",
        "{actor} updated the retraining trigger for {whose}: {what}.",
    )
    REQUESTED = (
        "models_registry.retraining_requested",
        "{actor} requested retraining of {model}: {reason}",
    )
    REQUESTED_EARLY = (
        "models_registry.retraining_requested_early",
        "{actor} requested retraining of {model}: {reason} Cooldown override: {override}",
    )
    TRIGGERED = (
        "models_registry.retraining_triggered",
        "{object} started in {tool} as {run}.",
        "done",
    )
    RUNNING = (
        "models_registry.retraining_running",
        "{object} is running in {tool}.",
        "running",
    )
    NO_ANSWER = (
        "models_registry.retraining_no_answer",
        "A call to {tool} for {object} failed: {why}",
        "error",
    )
    UNCLEAR = (
        "models_registry.retraining_unclear",
        "Could not determine whether {object} started: {why}",
        "errored",
    )
    CLEARED = (
        "models_registry.retraining_cleared",
        "{actor} checked {object} and reported that it {verdict}: {comment}",
    )
    RETURNED = (
        "models_registry.retraining_returned",
        "{object} produced {version}, which needs approval like any other version.",
        "done",
    )
    FAILED = "models_registry.retraining_failed", "{object} failed: {why}", "failed"
    EXPIRED = "models_registry.retraining_expired", "{object} expired: {why}", "expired"
    WITHDRAWN = (
        "models_registry.retraining_withdrawn",
        "{actor} withdrew {object}: {comment}",
        "withdrawn",
    )
