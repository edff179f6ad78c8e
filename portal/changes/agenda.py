"""The agenda of a board review: a fixed, ordered list of change requests.

The agenda is stored only in the URL, so it can be shared and does not shift when a request is
decided. It grants no access: requests that the reader cannot see are treated as missing.
"""

import re
from collections.abc import Iterable
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from typing import Any, Final, Self
from urllib.parse import urlencode

from django import forms
from django.urls import reverse

from catalog.models import User
from releases.models import ChangeRequest

MAX_AGENDA_ITEMS: Final = 200
"""Keeps the URL below the 4 KB request line limit of common servers."""

_SEPARATOR: Final = "-"
_NUMBERS: Final = re.compile(rf"[0-9]{{1,18}}(?:{_SEPARATOR}[0-9]{{1,18}})*")
_EPOCH: Final = datetime(1970, 1, 1, tzinfo=UTC)
_MICROSECOND: Final = timedelta(microseconds=1)


@dataclass(frozen=True)
class Agenda:
    """The requests to review, the ones skipped so far, and when the review started."""

    numbers: tuple[int, ...]
    started_at: datetime | None = None
    skipped: frozenset[int] = frozenset()

    def skip(self, number: int) -> Self:
        return replace(self, skipped=self.skipped | {number})

    def build_url(self, route: str, *args: int) -> str:
        """Return the URL of a review page for this agenda."""
        params = {
            "agenda": _join(self.numbers),
            "started": self.started_at and (self.started_at - _EPOCH) // _MICROSECOND,
            "skipped": _join(sorted(self.skipped)),
        }
        query = urlencode({name: value for name, value in params.items() if value})
        return f"{reverse(route, args=args)}?{query}"

    def build_next_url(self, number: int) -> str:
        """Return the URL of the request after this one, or of the summary after the last."""
        remaining = self.numbers[self.numbers.index(number) + 1 :]
        if remaining:
            return self.build_url("portal:board-item", remaining[0])
        return self.build_url("portal:board-summary")


def _join(numbers: Iterable[int]) -> str:
    return _SEPARATOR.join(map(str, numbers))


class _NumbersField(forms.Field):
    def to_python(self, value: Any) -> list[int]:
        if not value:
            return []
        if value.count(_SEPARATOR) >= MAX_AGENDA_ITEMS:
            raise forms.ValidationError(f"An agenda has at most {MAX_AGENDA_ITEMS} requests.")
        if not _NUMBERS.fullmatch(value):
            raise forms.ValidationError("Enter request numbers separated by hyphens, such as 12-9.")
        return list(dict.fromkeys(map(int, value.split(_SEPARATOR))))


class AgendaForm(forms.Form):
    """The query parameters of the review pages."""

    agenda = _NumbersField(required=False)
    skipped = _NumbersField(required=False)
    started = forms.IntegerField(required=False, min_value=0, max_value=10**17)

    def load_agenda(self, reader: User, default: Iterable[int] = ()) -> Agenda:
        """Return the part of the agenda that the reader can see; empty if the form is invalid."""
        if not self.is_valid():
            return Agenda(())
        numbers, started = self.cleaned_data["agenda"] or [*default], self.cleaned_data["started"]
        requests = ChangeRequest.objects.visible_to(reader).filter(number__in=numbers)
        visible = frozenset(requests.values_list("number", flat=True))
        return Agenda(
            numbers=tuple(number for number in numbers if number in visible),
            started_at=_EPOCH + started * _MICROSECOND if started else None,
            skipped=visible.intersection(self.cleaned_data["skipped"]),
        )
