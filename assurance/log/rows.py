"""Audit events as rows of the Time, Actor, Action and Object table."""

from collections.abc import Iterable, Iterator
from typing import Any, Final, NamedTuple

from django.urls import NoReverseMatch, reverse

from assurance.log.subject_urls import get_event_object_url
from audit.parts import get_facts_section
from audit.reading.descriptions import describe_event, get_description_templates
from audit.status.event_status import SealStatus
from catalog.templatetags.status_styles import StatusStyle
from catalog.templatetags.ui import shorten_digests

_OUTCOME_STYLES: Final = {
    "denied": StatusStyle("bad", "ban", "Denied"),
    "failure": StatusStyle("bad", "x", "Failure"),
    "error": StatusStyle("unknown", "help-octagon", "Error"),
}
_FINDING: Final = StatusStyle("warn", "alert-triangle", "Finding")
"""Findings are recorded with the outcome ``failure``, although no action failed."""
_UNSEALED: Final = StatusStyle("neutral", "point-filled", "Not sealed")
_OBJECT_NAMES: Final = {"account": "Account", "api-token": "API token"}
"""For objects whose label is a pseudonym or a token prefix."""


class EventRow(NamedTuple):
    """One event of a page of the log.

    Attributes:
        event: with the attributes that ``get_event_page`` adds.
        action: the description, without the leading actor and with short digests.
        badges: only what is unusual: an unsuccessful outcome, or a missing seal.
    """

    event: Any
    actor_url: str
    action: str
    object_label: str
    object_url: str
    badges: list[StatusStyle]


def build_event_rows(events: Iterable[Any]) -> list[EventRow]:
    """Return the rows for a page's events. Runs no queries."""
    return [
        EventRow(
            event=event,
            actor_url=_get_actor_url(event),
            action=_describe_action(event),
            object_label=_get_object_label(event),
            object_url=get_event_object_url(event),
            badges=list(_get_badges(event)),
        )
        for event in events
    ]


def _get_actor_url(event: Any) -> str:
    if get_facts_section(event.facts, "actor").get("kind") == "system":
        return ""
    try:
        return reverse("catalog:account", args=[event.actor])
    except NoReverseMatch:
        return ""


def _describe_action(event: Any) -> str:
    template = get_description_templates().get(str(event.facts.get("type")), "")
    if not template.startswith("{actor} "):
        return shorten_digests(event.sentence)
    action = shorten_digests(describe_event(event, {**event.disclosed, "actor": ""}))
    return action[:1].upper() + action[1:]


def _get_object_label(event: Any) -> str:
    subject = get_facts_section(event.facts, "object")
    return _OBJECT_NAMES.get(str(subject.get("type"))) or str(subject.get("label", event.stream))


def _get_badges(event: Any) -> Iterator[StatusStyle]:
    outcome = event.facts.get("outcome") if isinstance(event.facts, dict) else None
    if outcome == "failure" and "finding" in get_facts_section(event.facts, "data"):
        yield _FINDING
    elif style := _OUTCOME_STYLES.get(str(outcome)):
        yield style
    if event.sealing.seal == SealStatus.RECORDED:
        yield _UNSEALED
