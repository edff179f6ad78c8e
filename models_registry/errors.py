"""Exceptions raised by the model registry app."""

from catalog.errors import Conflict, InvalidInput, InvalidState, NotFound, NotPermitted


class InvalidRegistry(InvalidInput):
    """The registry settings are invalid."""

    code = "registry_unfit"


class FindingAlreadyResolved(InvalidState):
    """The finding is already resolved."""

    code = "already_settled"


class RegistryPaused(InvalidState):
    """The registry is disabled and cannot be synced."""

    code = "registry_paused"


class UnknownWebhook(NotFound):
    """No registry accepts webhooks at this URL."""

    code = "unknown_webhook"


class WebhookRejected(NotPermitted):
    """The delivery is malformed, incorrectly signed or too old."""

    code = "webhook_refused"


class InvalidTrigger(InvalidInput):
    """The trigger settings are invalid."""

    code = "trigger_unfit"


class RetrainingTriggerMissing(InvalidState):
    """The model has no enabled retraining trigger."""

    code = "no_trigger"


class RetrainingAlreadyRequested(Conflict):
    """The model has an open retraining request."""

    code = "already_asked"


class CooldownActive(InvalidState):
    """The model's retraining cooldown has not ended."""

    code = "cooling_down"


class InvalidRetrainingState(InvalidState):
    """The operation is not allowed in the request's current state."""

    code = "retraining_not_now"
