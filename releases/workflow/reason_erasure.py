"""Erase a user's name and words from stored reasons."""

import re
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from typing import Final

from django.db.models import Q

from audit.reading.descriptions import ERASED_PLACEHOLDER
from catalog.erasure import get_author_names
from catalog.models import User
from releases.changes.reevaluation import mark_for_evaluation
from releases.models import ChangeRecord, ChangeRequest
from releases.reasons import Reason, Risk
from releases.reasons.stored import (
    REASON_FIELDS,
    get_reasons,
    parse_reason,
    serialize_recorded_risk,
    set_reasons,
)
from releases.states import ACTIVE_STATES

_LEGACY_PERSONAL_RISKS: Final = frozenset({
    Risk.EARLIER_REJECTION, Risk.OPEN_OBJECTION, Risk.SELF_SERVICE, Risk.MANUAL_VERSION, Risk.MANUAL_EVIDENCE,
    Risk.UNCONFIRMED_CREDENTIAL, Risk.CLAIMED_HISTORY,
})  # fmt: skip
"""Version 0.5.0 stored these with names and quotes, and without user IDs."""


def erase_in_reasons(person: User) -> int:
    """Return the number of requests that mentioned the person."""
    erase = partial(_erase, person=person, known_names=get_mentioned_names(person))
    requests = ChangeRequest.objects.only("state", "blocking_wording", *REASON_FIELDS)
    current = requests.filter(Q(state__in=ACTIVE_STATES) | ~Q(risks=[]))
    numbers = {
        row.pk
        for row in current.iterator()
        if list(map(erase, get_reasons(row))) != get_reasons(row)
    }
    # These include outdated reasons, which 0.5.0 leaves behind when it ends a request.
    named = requests.filter(reasons__contains=[{"user_ids": [person.pk]}])
    numbers.update(named.values_list("pk", flat=True))
    for request in requests.filter(pk__in=numbers).order_by("pk").select_for_update(no_key=True):
        set_reasons(request, list(map(erase, get_reasons(request))))
        fields = {name: getattr(request, name) for name in REASON_FIELDS}
        ChangeRequest.objects.filter(pk=request.pk).update(**fields)
    mark_for_evaluation(Q(pk__in=numbers))
    return len(numbers) + _erase_in_recorded_risks(erase)


def _erase_in_recorded_risks(erase: Callable[[Reason], Reason]) -> int:
    count = 0
    for number, stored in (
        ChangeRecord.objects.exclude(risks=[]).values_list("pk", "risks").iterator()
    ):
        risks = [parse_reason(row) for row in stored]
        if (erased := [erase(risk) for risk in risks]) != risks:
            count += ChangeRecord.objects.filter(pk=number).update(
                risks=list(map(serialize_recorded_risk, erased))
            )
    return count


def replace_name(text: str, name: str, person: User) -> str:
    """Replace a name or address in text from outside, such as a report, unless it is part of a word."""
    return re.sub(
        rf"(?<![\w.@-]){re.escape(name)}(?![\w@-])",
        person.pseudonym,
        text,
        flags=re.IGNORECASE if "@" in name else 0,
    )


def get_mentioned_names(person: User) -> set[str]:
    """Return the full name and all addresses. Usernames are too often ordinary words."""
    return {person.full_name, *(name for name in get_author_names(person) if "@" in name)} - {""}


def _erase(reason: Reason, person: User, known_names: set[str]) -> Reason:
    params = reason.params.copy()
    if person.pk in reason.user_ids:
        if "quote" in params:
            params["quote"] = ERASED_PLACEHOLDER
        if "users" in params:
            users = zip(reason.user_ids, params["users"], strict=True)
            params["users"] = [person.pseudonym if pk == person.pk else name for pk, name in users]
    if text := params.get("detail"):
        names = set(known_names)
        if reason.code in _LEGACY_PERSONAL_RISKS or f" ({person.username}) is involved" in text:
            names |= {person.display_name, person.username}
        for name in sorted(names, key=len, reverse=True):
            params["detail"] = replace_name(params["detail"], name, person)
        if params["detail"] != text and reason.code in {
            Risk.EARLIER_REJECTION,
            Risk.OPEN_OBJECTION,
        }:
            params["detail"] = ERASED_PLACEHOLDER
    return replace(reason, params=params)
