"""Reconcile legal holds, erasures and retention runs with their audit events."""

from collections.abc import Sequence
from typing import Any, Final

from django.db.models import CharField, QuerySet, Value
from django.db.models.functions import Cast, Concat

from assurance.reconciliation.compare import Agreement, Population, Reconciliation
from assurance.reconciliation.log import in_own_stream
from audit.audit_events import PrivacyEvent
from audit.privacy.models import Erasure, LegalHold, Pruning
from audit.privacy.states import ErasureState

_NOT_RENEWED: Final = f"""
NOT EXISTS (SELECT FROM audit_event r WHERE r.stream = e.stream AND r.type = '{PrivacyEvent.ERASURE_RENEWED}')
"""
_NOT_ASKED_FOR_BEFORE: Final = f"""
e.type = '{PrivacyEvent.ERASURE_REQUESTED}' OR NOT EXISTS (SELECT FROM audit_event q
    WHERE q.stream = e.stream AND q.type = '{PrivacyEvent.ERASURE_REQUESTED}')
"""


def _in_stream(rows: QuerySet[Any, Any], prefix: str) -> QuerySet[Any, Any]:
    stream = Concat(Value(f"{prefix}/"), Cast("pk", CharField()), output_field=CharField())
    return rows.values_list(stream)


POPULATIONS: Final[Sequence[Reconciliation]] = [
    Population(
        "Legal holds",
        lambda: _in_stream(LegalHold.objects.all(), "legal-hold"),
        [PrivacyEvent.HOLD_PLACED],
    ),
    Population(
        "Released legal holds",
        lambda: _in_stream(LegalHold.objects.exclude(lifted_at=None), "legal-hold"),
        [PrivacyEvent.HOLD_LIFTED],
    ),
    Population(
        "Erasures",
        lambda: _in_stream(Erasure.objects.all(), "erasure"),
        # Data brought back by a restore is erased again, with or without a request.
        [PrivacyEvent.ERASURE_REQUESTED, PrivacyEvent.ERASURE_RENEWED],
        where=_NOT_ASKED_FOR_BEFORE,
    ),
    Population(
        "Erasures confirmed by a second user",
        lambda: _in_stream(
            Erasure.objects.filter(renewed=False).exclude(confirmed_at=None), "erasure"
        ),
        [PrivacyEvent.ERASURE_CONFIRMED],
        where=_NOT_RENEWED,
    ),
    Population(
        "Withdrawn erasures",
        lambda: _in_stream(Erasure.objects.filter(state=ErasureState.WITHDRAWN), "erasure"),
        [PrivacyEvent.ERASURE_WITHDRAWN],
    ),
    Population(
        "Completed erasures",
        lambda: _in_stream(
            Erasure.objects.filter(state__in=[ErasureState.ERASED, ErasureState.PROVEN]), "erasure"
        ),
        [PrivacyEvent.ERASED],
    ),
    Population(
        "Erasures with a receipt",
        lambda: _in_stream(Erasure.objects.filter(state=ErasureState.PROVEN), "erasure"),
        [PrivacyEvent.ERASURE_PROVEN],
    ),
    # Workers can destroy a user's key, which makes their data unreadable. Only an erasure justifies
    # that.
    Agreement(
        "Destroyed user keys",
        in_table="SELECT subject, 'destroyed' FROM audit_subjectkey WHERE destroyed_at IS NOT NULL",
        in_log=f"""SELECT DISTINCT facts #>> '{{data,subject_id}}', 'destroyed' FROM audit_event
            WHERE type = '{PrivacyEvent.ERASED}'""",
    ),
    Population(
        "Retention runs",
        lambda: in_own_stream(Pruning.objects.all()),
        [PrivacyEvent.PRUNED],
    ),
    Agreement(
        "Custom retention periods",
        in_table="SELECT name, coalesce(days::text, 'unlimited') FROM audit_retentionperiod",
        in_log=f"""SELECT DISTINCT ON (facts #>> '{{data,name}}') facts #>> '{{data,name}}',
                coalesce(facts #>> '{{data,days}}', 'unlimited')
            FROM entries WHERE type = '{PrivacyEvent.RETENTION_CHANGED}'
            ORDER BY 1, id DESC""",
    ),
]
