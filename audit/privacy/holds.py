"""Legal holds, which block erasure and pruning."""

from collections.abc import Sequence
from typing import Final

from django.db import connection

from audit.privacy.models import HoldKind, LegalHold

_SUBJECT_HOLDS_SQL: Final = """
SELECT h.id FROM audit_legalhold h
WHERE h.lifted_at IS NULL AND (
    (h.kind = 'subject' AND h.about = %(subject)s)
    OR (h.kind <> 'subject' AND EXISTS (
        SELECT FROM audit_event e LEFT JOIN audit_disclosure d ON d.event_id = e.id
        WHERE CASE h.kind WHEN 'project' THEN e.project = h.about
              ELSE e.stream = 'change-request/' || h.about END
            AND (e.actor = %(subject)s OR EXISTS (
                SELECT FROM jsonb_object_keys(coalesce(d.sealed, '{}')) owner
                WHERE %(subject)s = ANY(string_to_array(owner, ' ')))
            )
    ))
)
ORDER BY h.id
"""

UNDER_LEGAL_HOLD_SQL: Final = """
(
    EXISTS (SELECT FROM audit_legalhold h WHERE h.lifted_at IS NULL AND h.kind = 'project'
        AND h.about = e.project)
    OR EXISTS (SELECT FROM audit_legalhold h WHERE h.lifted_at IS NULL AND h.kind = 'change_request'
        AND 'change-request/' || h.about = e.stream)
    OR EXISTS (SELECT FROM audit_legalhold h WHERE h.lifted_at IS NULL AND h.kind = 'subject'
        AND (h.about = e.actor OR 'account/' || h.about = e.stream OR EXISTS (
            SELECT FROM jsonb_object_keys(d.sealed) owner
            WHERE h.about = ANY(string_to_array(owner, ' '))
        )))
)
"""
"""SQL condition that is true if event ``e`` with disclosure ``d`` is under a legal hold."""


def lock_legal_holds(*, exclusive: bool = False) -> None:
    """Prevent legal holds from being placed or removed until the transaction ends.

    Args:
        exclusive: Also exclude other transactions that take this lock.
    """
    mode = "SHARE ROW EXCLUSIVE" if exclusive else "SHARE"
    with connection.cursor() as cursor:
        cursor.execute(f"LOCK TABLE audit_legalhold IN {mode} MODE")


def get_legal_holds(subject: str) -> list[LegalHold]:
    """Return the legal holds on a user or on any project or change request that involves the user."""
    with connection.cursor() as cursor:
        cursor.execute(_SUBJECT_HOLDS_SQL, {"subject": subject})
        hold_ids = [pk for (pk,) in cursor.fetchall()]
    return list(LegalHold.objects.filter(pk__in=hold_ids).order_by("pk"))


def describe_legal_holds(holds: Sequence[LegalHold]) -> str:
    """Explain which legal holds block an erasure."""
    [first, *others] = holds
    more = f", and {len(others)} more" if others else ""
    return (
        f"The data has been under a legal hold since {first.placed_at:%d %B %Y}, on "
        f"{first.what}{more}. Remove the hold before erasing the data."
    )


def get_held_identifiers(kind: HoldKind) -> list[str]:
    """Return the identifiers of all objects of one kind that are under a legal hold."""
    return list(LegalHold.objects.filter(kind=kind, lifted_at=None).values_list("about", flat=True))
