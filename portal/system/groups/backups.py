"""Backups, as the operator's job and PostgreSQL tell of them."""

from collections.abc import Iterator
from datetime import timedelta
from typing import Final

from django.conf import settings
from django.urls import reverse
from django.utils import timezone

from audit.models import Event
from catalog.statement import rows_of
from catalog.zones import in_words
from portal.audit_events import PortalEvent
from portal.system.part import Group, How, Part

# https://www.postgresql.org/docs/current/monitoring-stats.html#MONITORING-PG-STAT-ARCHIVER-VIEW
_ARCHIVER: Final = """
SELECT last_archived_time, last_failed_time FROM pg_stat_archiver
WHERE current_setting('archive_mode') <> 'off'
"""


def _parts() -> Iterator[Part]:
    if settings.BACKUP_MAX_AGE_HOURS:
        yield _last_backup()
    for archived, failed in rows_of(_ARCHIVER, ()):
        if failed and (archived is None or failed > archived):
            yield Part(
                name="WAL archive",
                how=How.BAD,
                sentence=f"PostgreSQL could not archive its log on {in_words(failed)}, nor since.",
                next_step="PostgreSQL's own log says why. Its disk fills until that is put right.",
            )
        elif archived:
            sentence = f"PostgreSQL last archived its log on {in_words(archived)}."
            yield Part(name="WAL archive", how=How.GOOD, sentence=sentence)


def _last_backup() -> Part:
    noted = Event.objects.filter(type__in=[PortalEvent.BACKED_UP, PortalEvent.BACKUP_FAILED])
    last = noted.order_by("-recorded_at").values_list("type", "recorded_at").first()
    name, manual = "Last backup", reverse("portal:help-page", args=["administration/backup"])
    if last is None:
        return Part(
            name=name,
            how=How.UNKNOWN,
            sentence="No job has told of one.",
            next_step="Let your backup job end with “manage.py note_backup”.",
            url=manual,
        )
    kind, at = last
    failed = kind == PortalEvent.BACKUP_FAILED
    is_due = failed or timezone.now() - at > timedelta(hours=settings.BACKUP_MAX_AGE_HOURS)
    return Part(
        name=name,
        how=How.BAD if is_due else How.GOOD,
        sentence=f"It {'failed' if failed else 'was made'} on {in_words(at)}.",
        next_step="See the log of your backup job, and run it again." if is_due else "",
        url=manual,
    )


GROUP: Final = Group(
    title="Backups", position=80, parts=_parts, nothing="They are watched elsewhere."
)
