"""Credentials that no second person has confirmed. Their issuers count as involved."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from django.urls import reverse

from catalog.access.issuers import format_confirmation_hint
from releases.context.change import ChangeContext
from releases.reasons import Reason, Risk
from releases.rules.gates.gate_finding import GateFinding


def find_unconfirmed_credentials(
    context: ChangeContext, gates: Sequence[GateFinding]
) -> Iterator[Reason]:
    reports = (report for gate in gates for report in gate.sources)
    rows = (context.change_request, context.release, *context.sources, *context.versions, *reports)
    if not (
        issuers := context.people.get_issuers(pk for row in rows for pk in row.confirmation_ids)
    ):
        return
    pending = context.people.get_pending_confirmations(issuers)
    reason = Risk.UNCONFIRMED_CREDENTIAL(
        "An unconfirmed credential was used for this change, so its issuer counts as involved.",
        confirmations=sorted(pending),
    )
    reason = replace(reason, user_ids=tuple(sorted(set(issuers.values()))))
    if pending:
        url = reverse("catalog:config-change", args=[min(pending)])
        yield reason.with_advice(format_confirmation_hint(pending)).with_link(
            url, "View confirmation"
        )
    else:
        yield reason.with_advice("It can no longer be confirmed.")
