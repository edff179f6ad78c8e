"""Delete expired private values that are not under a legal hold."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any, Final

from django.db import connection

from audit.privacy.holds import UNDER_LEGAL_HOLD_SQL
from audit.privacy.retention import RetentionClass


@dataclass(frozen=True)
class PruneResult:
    """The result of one pruning batch.

    Attributes:
        number: The number of deleted items. Below the limit when none remain.
        facts: Additional data for the audit event.
    """

    number: int
    facts: Mapping[str, Any] = field(default_factory=dict)


_PRUNE_FIELDS_SQL: Final = f"""
WITH found AS MATERIALIZED (
    SELECT d.event_id FROM audit_disclosure d JOIN audit_event e ON e.id = d.event_id
    WHERE e.recorded_at < %(before)s
        AND EXISTS (SELECT FROM jsonb_each(d.sealed) owner WHERE owner.value ?| %(fields)s)
        AND NOT {UNDER_LEGAL_HOLD_SQL}
    ORDER BY d.event_id LIMIT %(most)s
), gone AS (
    DELETE FROM audit_disclosure d USING found f WHERE d.event_id = f.event_id
    RETURNING d.event_id, d.sealed
), kept AS (
    INSERT INTO audit_disclosure (event_id, sealed)
    SELECT event_id, (SELECT jsonb_object_agg(key, value - %(fields)s::text[]) FROM jsonb_each(sealed))
    FROM gone RETURNING event_id
)
SELECT count(*), min(event_id), max(event_id) FROM gone
"""  # noqa: S608 -- built from constants only


def prune_fields(retention_class: RetentionClass, before: datetime, limit: int) -> PruneResult:
    """Delete the private values of a retention class. Their commitments stay in the entries."""
    with connection.cursor() as cursor:
        cursor.execute("SET LOCAL statement_timeout = '10min'")
        cursor.execute(
            _PRUNE_FIELDS_SQL,
            {"before": before, "fields": list(retention_class.fields), "most": limit},
        )
        count, first, last = cursor.fetchone()
    facts = {"fields": list(retention_class.fields), "first_event": first, "last_event": last}
    return PruneResult(count, facts if count else {})
