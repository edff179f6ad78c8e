"""Exceptions raised by the model registry app."""

from catalog.errors import Conflict, InvalidInput, NotFound, NotPermitted, WrongMoment


class RegistryUnfit(InvalidInput):
    """The registry settings are invalid."""

    code = "registry_unfit"


class AlreadySettled(WrongMoment):
    """The finding is already resolved."""

    code = "already_settled"


class RegistryPaused(WrongMoment):
    """The registry is disabled and cannot be synced."""

    code = "registry_paused"


class UnknownWebhook(NotFound):
    """No registry accepts webhooks at this URL."""

    code = "unknown_webhook"


class WebhookRefused(NotPermitted):
    """The delivery is malformed, incorrectly signed or too old."""

    code = "webhook_refused"


class TriggerUnfit(InvalidInput):
    """The trigger settings are invalid."""

    code = "trigger_unfit"


class NoTrigger(WrongMoment):
    """The model has no enabled retraining trigger."""

    code = "no_trigger"


class AlreadyAsked(Conflict):
    """The model has an open retraining request."""

    code = "already_asked"


class CoolingDown(WrongMoment):
    """The model's retraining cooldown has not ended."""

    code = "cooling_down"


class NotNow(WrongMoment):
    """The operation is not allowed in the request's current state."""

    code = "retraining_not_now"
