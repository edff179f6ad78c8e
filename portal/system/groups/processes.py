"""Status of the core services and processes."""

from collections.abc import Iterator
from typing import Final

from django.utils import timezone

from catalog.heartbeats import is_alive
from deployments.models import Watcher
from portal.health import OK, PARTS
from portal.system.part import Group, How, Part

_DOES: Final = {
    "database": "PostgreSQL stores all application data.",
    "broker": "Redis or Valkey delivers tasks to the workers.",
    "worker": "Celery runs deployments and other background tasks.",
    "sequencer": "Appends recorded events to the audit log.",
}
_NEXT: Final = "Check the process's log and restart it. No data is lost while it is down."


def _parts() -> Iterator[Part]:
    for name, check in PARTS.items():
        result = check()
        if result == OK:
            yield Part(name=name.capitalize(), how=How.GOOD, sentence=_DOES.get(name, ""))
        else:
            message = f"{result[:1].upper()}{result[1:]}."
            yield Part(name=name.capitalize(), how=How.BAD, sentence=message, next_step=_NEXT)
    is_watching = Watcher.objects.filter(lease_until__gt=timezone.now()).exists()
    yield _by_its_word("Watcher", "Observes the live state of clusters.", runs=is_watching)
    yield _by_its_word(
        "Beat", "Starts scheduled tasks and recovers stalled work.", runs=is_alive("beat")
    )
    yield _by_its_word(
        "Notifier", "Sends notifications and responds to CI systems.", runs=is_alive("notifier")
    )


def _by_its_word(name: str, description: str, *, runs: bool) -> Part:
    if runs:
        return Part(name=name, how=How.GOOD, sentence=description)
    return Part(
        name=name, how=How.BAD, sentence=f"{description} No recent heartbeat.", next_step=_NEXT
    )


GROUP: Final = Group(title="Processes", position=10, parts=_parts)
