"""Celery tasks for alerts."""

from celery import shared_task
from django.utils import timezone

from audit.origin import Origin, coming_from
from integrations.signals.actions.let_go_silent import SILENT_AFTER, let_go_silent
from integrations.signals.models import Signal
from integrations.signals.queue import REACT
from integrations.signals.reacting import cancel_outdated_retraining
from integrations.signals.reacting import react as apply_reaction
from models_registry.states import RetrainingState

AT_ONCE = 200


@shared_task(name=REACT, soft_time_limit=60)
def react(signal_id: int) -> None:
    """Run an alert's automatic reaction. Safe to repeat or delay."""
    with coming_from(Origin("worker")):
        apply_reaction(signal_id)


@shared_task(name="signals.sweep", soft_time_limit=120)
def sweep() -> None:
    """Run missed reactions, cancel outdated retraining and close stale alerts."""
    with coming_from(Origin("worker")):
        for pk in Signal.objects.filter(is_due=True).values_list("pk", flat=True)[:AT_ONCE]:
            apply_reaction(pk)
        waiting = Signal.objects.open().filter(retraining__state=RetrainingState.REQUESTED)
        for pk in waiting.values_list("pk", flat=True)[:AT_ONCE]:
            cancel_outdated_retraining(pk)
        stale = Signal.objects.open().filter(heard_at__lte=timezone.now() - SILENT_AFTER)
        for pk in stale.values_list("pk", flat=True)[:AT_ONCE]:
            let_go_silent(pk)
