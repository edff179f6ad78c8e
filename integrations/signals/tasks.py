"""What workers do for signals."""

from celery import shared_task
from django.utils import timezone

from audit.origin import Origin, coming_from
from integrations.signals.actions.let_go_silent import SILENT_AFTER, let_go_silent
from integrations.signals.models import Signal
from integrations.signals.queue import REACT
from integrations.signals.reacting import cancel_outdated_retraining
from integrations.signals.reacting import react as draw_consequences
from models_registry.states import RetrainingState

AT_ONCE = 200


@shared_task(name=REACT, soft_time_limit=60)
def react(signal_id: int) -> None:
    """Ask for what a signal calls for. A repeated or late message does no harm."""
    with coming_from(Origin("worker")):
        draw_consequences(signal_id)


@shared_task(name="signals.sweep", soft_time_limit=120)
def sweep() -> None:
    """Find what no worker reacted to, and what nobody repeats any more."""
    with coming_from(Origin("worker")):
        for pk in Signal.objects.filter(is_due=True).values_list("pk", flat=True)[:AT_ONCE]:
            draw_consequences(pk)
        waiting = Signal.objects.open().filter(retraining__state=RetrainingState.REQUESTED)
        for pk in waiting.values_list("pk", flat=True)[:AT_ONCE]:
            cancel_outdated_retraining(pk)
        silent = Signal.objects.open().filter(heard_at__lte=timezone.now() - SILENT_AFTER)
        for pk in silent.values_list("pk", flat=True)[:AT_ONCE]:
            let_go_silent(pk)
