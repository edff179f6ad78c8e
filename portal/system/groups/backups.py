"""Backup status, from the backup job's reports and PostgreSQL's WAL archiver."""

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
                sentence=f"WAL archiving failed on {in_words(failed)} and has not succeeded since.",
                next_step="Check the PostgreSQL log. The database disk fills up until archiving works again.",
            )
        elif archived:
            message = f"Last archived on {in_words(archived)}."
            yield Part(name="WAL archive", how=How.GOOD, sentence=message)


def _last_backup() -> Part:
    events = Event.objects.filter(type__in=[PortalEvent.BACKED_UP, PortalEvent.BACKUP_FAILED])
    last = events.order_by("-recorded_at").values_list("type", "recorded_at").first()
    name, help_url = "Last backup", reverse("portal:help-page", args=["administration/backup"])
    if last is None:
        return Part(
            name=name,
            how=How.UNKNOWN,
            sentence="No backup reported.",
            next_step="Run “manage.py note_backup” at the end of your backup job.",
            url=help_url,
        )
    kind, at = last
    failed = kind == PortalEvent.BACKUP_FAILED
    needs_backup = failed or timezone.now() - at > timedelta(hours=settings.BACKUP_MAX_AGE_HOURS)
    return Part(
        name=name,
        how=How.BAD if needs_backup else How.GOOD,
        sentence=f"The last backup {'failed' if failed else 'completed'} on {in_words(at)}.",
        next_step="Check the backup job's log and run the job again." if needs_backup else "",
        url=help_url,
    )


GROUP: Final = Group(
    title="Backups", position=80, parts=_parts, nothing="Backup monitoring is disabled."
)
