"""The cooldown between training runs of a model."""

from datetime import datetime, timedelta

from django.utils import timezone

from models_registry.models import RegisteredModel, RetrainingRequest, RetrainingTrigger


def get_cooldown_end(model: RegisteredModel, trigger: RetrainingTrigger) -> datetime | None:
    """Return when the model's cooldown ends, or None if no cooldown is active.

    The cooldown runs from the last call that may have started a run, in any tool.
    """
    last_called_at = (
        RetrainingRequest.objects.filter(model=model, called_at__isnull=False)
        .order_by("-called_at")
        .values_list("called_at", flat=True)
        .first()
    )
    if last_called_at is None:
        return None
    until = last_called_at + timedelta(seconds=trigger.cooldown_seconds)
    return until if until > timezone.now() else None
