"""Erase a person's names and comments from configuration changes."""

from django.db.models import Q
from django.utils import timezone

from audit.reading.descriptions import ERASED_PLACEHOLDER
from audit.recording.record import record
from catalog.audit_events import CatalogEvent
from catalog.models import ConfigChange, ConfigChangeState, User, get_system_user


def erase_from_config_changes(person: User) -> int:
    """Erase the diffs by or about the person, and close those still pending; return how many rows changed."""
    changes = ConfigChange.objects.filter(
        Q(proposed_by=person) | Q(subject_ids__contains=[person.pk])
    )
    portal = get_system_user()
    for change in changes.pending().select_for_update(no_key=True):
        change.state = ConfigChangeState.OUTDATED
        change.decided_by, change.decided_at = portal, timezone.now()
        change.save()
        record(
            CatalogEvent.CONFIG_CHANGE_OUTDATED, subject=change, by=portal, summary=change.summary
        )
    comments = ConfigChange.objects.filter(decided_by=person).exclude(
        comment__in=["", ERASED_PLACEHOLDER]
    )
    return changes.exclude(diff=[]).update(diff=[], arguments=[]) + comments.update(
        comment=ERASED_PLACEHOLDER
    )
