"""Reconcile legal holds, erasures and retention runs with their audit events."""

from collections.abc import Sequence
from typing import Any, Final

from django.db.models import CharField, QuerySet, Value
from django.db.models.functions import Cast, Concat

from assurance.reconciliation.compare import ReconciliationCheck, RowCountCheck, ValueCheck
from assurance.reconciliation.log import select_log_stream
from audit.audit_events import PrivacyEvent
from audit.privacy.models import Erasure, LegalHold, Pruning
from audit.privacy.states import ErasureState

_NOT_RENEWED: Final = f"""
NOT EXISTS (SELECT FROM audit_event r WHERE r.stream = e.stream AND r.type = '{PrivacyEvent.ERASURE_RENEWED}')
"""
_REQUEST_OR_UNREQUESTED_RENEWAL: Final = f"""
e.type = '{PrivacyEvent.ERASURE_REQUESTED}' OR NOT EXISTS (SELECT FROM audit_event q
    WHERE q.stream = e.stream AND q.type = '{PrivacyEvent.ERASURE_REQUESTED}')
"""


def _select_streams(rows: QuerySet[Any, Any], prefix: str) -> QuerySet[Any, Any]:
    stream = Concat(Value(f"{prefix}/"), Cast("pk", CharField()), output_field=CharField())
    return rows.values_list(stream)


RECONCILIATION_CHECKS: Final[Sequence[ReconciliationCheck]] = [
    RowCountCheck(
        "Legal holds",
        lambda: _select_streams(LegalHold.objects.all(), "legal-hold"),
        [PrivacyEvent.HOLD_PLACED],
    ),
    RowCountCheck(
        "Released legal holds",
        lambda: _select_streams(LegalHold.objects.exclude(lifted_at=None), "legal-hold"),
        [PrivacyEvent.HOLD_LIFTED],
    ),
    RowCountCheck(
        "Erasures",
        lambda: _select_streams(Erasure.objects.all(), "erasure"),
        # Data brought back by a restore is erased again, with or without a request.
        [PrivacyEvent.ERASURE_REQUESTED, PrivacyEvent.ERASURE_RENEWED],
        where=_REQUEST_OR_UNREQUESTED_RENEWAL,
    ),
    RowCountCheck(
        "Erasures confirmed by a second user",
        lambda: _select_streams(
            Erasure.objects.filter(renewed=False).exclude(confirmed_at=None), "erasure"
        ),
        [PrivacyEvent.ERASURE_CONFIRMED],
        where=_NOT_RENEWED,
    ),
    RowCountCheck(
        "Withdrawn erasures",
        lambda: _select_streams(Erasure.objects.filter(state=ErasureState.WITHDRAWN), "erasure"),
        [PrivacyEvent.ERASURE_WITHDRAWN],
    ),
    RowCountCheck(
        "Completed erasures",
        lambda: _select_streams(
            Erasure.objects.filter(state__in=[ErasureState.ERASED, ErasureState.PROVEN]), "erasure"
        ),
        [PrivacyEvent.ERASED],
    ),
    RowCountCheck(
        "Erasures with a receipt",
        lambda: _select_streams(Erasure.objects.filter(state=ErasureState.PROVEN), "erasure"),
        [PrivacyEvent.ERASURE_PROVEN],
    ),
    # Workers can destroy a user's key, which makes their data unreadable. Only an erasure justifies
    # that.
    ValueCheck(
        "Destroyed user keys",
        in_table="SELECT subject, 'destroyed' FROM audit_subjectkey WHERE destroyed_at IS NOT NULL",
        in_log=f"""SELECT DISTINCT facts #>> '{{data,subject_id}}', 'destroyed' FROM audit_event
            WHERE type = '{PrivacyEvent.ERASED}'""",
    ),
    RowCountCheck(
        "Retention runs",
        lambda: select_log_stream(Pruning.objects.all()),
        [PrivacyEvent.PRUNED],
    ),
    ValueCheck(
        "Custom retention periods",
        in_table="SELECT name, coalesce(days::text, 'unlimited') FROM audit_retentionperiod",
        in_log=f"""SELECT DISTINCT ON (facts #>> '{{data,name}}') facts #>> '{{data,name}}',
                coalesce(facts #>> '{{data,days}}', 'unlimited')
            FROM entries WHERE type = '{PrivacyEvent.RETENTION_CHANGED}'
            ORDER BY 1, id DESC""",
    ),
]
