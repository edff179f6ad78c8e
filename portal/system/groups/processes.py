"""The processes that everything needs."""

from collections.abc import Iterator
from typing import Final

from django.utils import timezone

from catalog.heartbeats import is_alive
from deployments.models import Watcher
from portal.health import OK, PARTS
from portal.system.part import Group, How, Part

_DOES: Final = {
    "database": "PostgreSQL, which holds everything.",
    "broker": "Redis or Valkey, through which workers hear of work at once.",
    "worker": "Celery, which carries out changes and everything else that takes time.",
    "sequencer": "Puts what is recorded in its place in the audit log.",
}
_NEXT: Final = "See the process's own log, and start it again. Nothing is lost meanwhile."


def _parts() -> Iterator[Part]:
    for name, check in PARTS.items():
        said = check()
        if said == OK:
            yield Part(name=name.capitalize(), how=How.GOOD, sentence=_DOES.get(name, ""))
        else:
            sentence = f"{said[:1].upper()}{said[1:]}."
            yield Part(name=name.capitalize(), how=How.BAD, sentence=sentence, next_step=_NEXT)
    watches = Watcher.objects.filter(lease_until__gt=timezone.now()).exists()
    yield _by_its_word("Watcher", "Sees what runs on the clusters.", runs=watches)
    yield _by_its_word(
        "Beat", "Begins what is scheduled, and what was left lying.", runs=is_alive("beat")
    )
    yield _by_its_word(
        "Notifier", "Sends messages, and answers CI systems.", runs=is_alive("notifier")
    )


def _by_its_word(name: str, does: str, *, runs: bool) -> Part:
    if runs:
        return Part(name=name, how=How.GOOD, sentence=does)
    return Part(
        name=name, how=How.BAD, sentence=f"{does} It gives no sign of life.", next_step=_NEXT
    )


GROUP: Final = Group(title="Processes", position=10, parts=_parts)
