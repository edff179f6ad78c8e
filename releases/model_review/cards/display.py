"""Prepare model cards for display."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import timedelta
from typing import Any, Final

from django.utils import timezone

from releases.model_review.cards.content import shorten_number
from releases.model_review.cards.fields import (
    CARD_FIELD_GROUPS,
    CARD_FIELDS_BY_NAME,
    CardField,
    CardFieldType,
)
from releases.models import CardRevision, ModelCard

REVIEW_DUE_SOON_PERIOD: Final = timedelta(days=30)


@dataclass(frozen=True, kw_only=True)
class DisplayField:
    """A field displayed as text, a list or a table."""

    title: str
    text: str = ""
    list_items: Sequence[str] = ()
    columns: Sequence[str] = ()
    rows: Sequence[Sequence[str]] = ()


@dataclass(frozen=True, kw_only=True)
class DisplayGroup:
    """A section of the card. ``lines`` contains its single-line fields."""

    id: str
    title: str
    lines: list[DisplayField] = field(default_factory=list)
    fields: list[DisplayField] = field(default_factory=list)


@dataclass(frozen=True, kw_only=True)
class Badge:
    """The arguments of the ``badge`` tag."""

    label: str
    tone: str
    icon: str


def build_card_groups(content: Mapping[str, Any]) -> list[DisplayGroup]:
    """Group the card's non-empty fields into sections."""
    groups = [
        _build_group(
            number, title, [CARD_FIELDS_BY_NAME[name] for name in names if name in content], content
        )
        for number, (title, names) in enumerate(CARD_FIELD_GROUPS, 1)
    ]
    return [group for group in groups if group.fields or group.lines]


def get_card_badges(card: ModelCard) -> list[Badge]:
    now = timezone.now()
    badges = [
        Badge(label="Complete", tone="good", icon="circle-check")
        if card.is_complete
        else Badge(label="Incomplete", tone="warn", icon="progress"),
        Badge(label="Changes requested", tone="bad", icon="arrow-back-up")
        if card.is_sent_back
        else Badge(
            label="Review carried over" if card.carried_revision == card.revision else "Reviewed",
            tone="good",
            icon="user-check",
        )
        if card.is_reviewed
        else Badge(label="Not reviewed", tone="warn", icon="user-x"),
    ]
    if card.is_overdue(now):
        badges.append(Badge(label="Review overdue", tone="bad", icon="alert-octagon"))
    elif card.next_review_at < now + REVIEW_DUE_SOON_PERIOD:
        badges.append(Badge(label="Review due soon", tone="warn", icon="calendar-event"))
    return badges


def describe_card_import(revision: CardRevision) -> list[str]:
    """Describe the result of an import. Empty if the revision was not imported."""
    templates = (
        ("taken", "Imported: {}."),
        ("replaced", "Overwritten: {}."),
        ("kept", "Existing values kept, although the file differs: {}."),
    )
    return [
        template.format(", ".join(revision.taken[name]))
        for name, template in templates
        if revision.taken.get(name)
    ]


def _build_group(
    number: int, title: str, card_fields: Sequence[CardField], content: Mapping[str, Any]
) -> DisplayGroup:
    single_line = {CardFieldType.LINE, CardFieldType.CHOICE}
    return DisplayGroup(
        id=f"group-{number}",
        title=title,
        lines=[
            _build_field(card_field, content[card_field.name])
            for card_field in card_fields
            if card_field.field_type in single_line
        ],
        fields=[
            _build_field(card_field, content[card_field.name])
            for card_field in card_fields
            if card_field.field_type not in single_line
        ],
    )


def _build_field(field: CardField, value: Any) -> DisplayField:
    if field.field_type == CardFieldType.LIST:
        return DisplayField(title=field.title, list_items=value)
    if field.field_type != CardFieldType.TABLE:
        return DisplayField(title=field.title, text=value)
    used = [column for column in field.columns if any(row.get(column.name) for row in value)]
    return DisplayField(
        title=field.title,
        columns=[column.label for column in used],
        rows=[[shorten_number(row.get(column.name, "")) for column in used] for row in value],
    )
