"""What the page of a change request shows, and the part of it that may change while somebody looks."""

from typing import Any, Final

from django.urls import reverse
from django.utils import timezone
from django.utils.text import Truncator

from catalog.permissions import Permission
from deployments.forms import AttestForm
from portal.change_requests.changes import count_in_words, rows_of
from portal.change_requests.comparisons import comparisons_of
from portal.change_requests.decision import decision_of
from portal.change_requests.filled_in import filled_in
from portal.change_requests.flaws import flaws_of
from portal.change_requests.next_step import next_step
from portal.change_requests.progress import entries_of, phases_of, said, steps_of
from portal.change_requests.rulings import (
    gates_in_words,
    gates_of,
    other_signatures,
    rules_of,
    signatures_in_words,
)
from portal.change_requests.statement import statement_as_json, statement_in_words
from portal.change_requests.story import Story
from releases.actions.override import why_not_own_override
from releases.bundles import bundle_words
from releases.calendar.environment_calendar import calendar_for
from releases.calendar.settable import set_by
from releases.forms.calendar import OverrideForm
from releases.forms.changes import CommentForm, ReviewForm, WithdrawForm
from releases.models import ChangeRequest
from releases.outcomes import GateVerdict
from releases.rows import kind_of
from releases.states import BEGUN, CHECKED_AGAIN, GRANTED, TRANSITIONS, ChangeRequestState, Verb

POLLED_EVERY: Final = "every 1s"
"""While it is being carried out."""

POLLED_WHILE_WAITING: Final = "every 5s"
"""While it waits for people or reports."""


def whole(story: Story) -> dict[str, Any]:
    """Return the context of the whole page."""
    rows = rows_of(story)
    return {
        **changing(story),
        "crumbs": _crumbs(story),
        "passage": _passage(story),
        "doubts": story.doubts,
        "taken_back_by": story.parts.taken_back_by,
        "takes_back": story.parts.takes_back,
        "rows": rows,
        "rows_in_words": count_in_words(rows),
        "commits": story.commits,
        "flaws": flaws_of(story),
        "comparisons": comparisons_of(story),
        "items": [item.artifact_version for item in story.items],
        "bundle": bundle_words(item.artifact_version for item in story.items),
        "filled_in": list(filled_in(vars(story.change_request), besides=("kind", "reason"))),
        "statement_members": statement_in_words(story),
        "statement_json": statement_as_json(story),
    }


def changing(story: Story) -> dict[str, Any]:
    """Return the context of what may change while somebody looks."""
    request, decision = story.change_request, decision_of(story)
    return {
        "change_request": request,
        "project": request.project,
        "requested_by_kind": kind_of(request.requested_by),
        "next": next_step(story),
        "phases": phases_of(story),
        "steps": steps_of(story),
        "deployment": story.deployment,
        "gates": gates_of(story),
        "gates_in_words": gates_in_words(story),
        "rules": rules_of(story),
        "signatures_in_words": signatures_in_words(story),
        "other_signatures": other_signatures(story),
        "entries": entries_of(story),
        "decision": decision,
        "attest_form": _attest_form(story) if decision.may_attest else None,
        "asked_check": story.asked_check,
        "withdraw_form": WithdrawForm(auto_id="id_withdraw_%s") if _may_withdraw(story) else None,
        "overrides": story.parts.overrides,
        "held_later": _held_later(request),
        **_letting_through(story),
        "may_read_audit": story.permissions.may(Permission.VIEW_AUDIT),
        "may_waive": _may_waive(story),
        "comments": story.parts.comments,
        "talk_form": talk_form(story),
        "review": story.parts.review,
        "review_form": ReviewForm(auto_id="id_review_%s") if _may_review(story) else None,
        "poll": _poll(story),
        "said": said(story),
        "version": version_of(story),
    }


def _attest_form(story: Story) -> AttestForm:
    asked = story.asked_check
    return AttestForm(initial={"step": asked.pk} if asked else None)


def version_of(story: Story) -> str:
    """Return what a live page compares: nothing changed while it is the same."""
    request = story.change_request
    steps = "".join(step.state[0] for step in story.steps)
    statement = request.statement_id or 0
    return f"{request.state}-{story.last_event}-{statement}-{steps}-{len(story.parts.barred)}"


def _crumbs(story: Story) -> list[tuple[str, str]]:
    request = story.change_request
    slug = request.project.slug
    return [
        ("Projects", reverse("catalog:projects")),
        (request.project.name, reverse("portal:project", args=[slug])),
        ("Change requests", reverse("releases:change-requests", args=[slug])),
    ]


def _passage(story: Story) -> dict[str, Any]:
    request, now = story.change_request, story.now
    slug = request.project.slug
    release, environment = request.release, request.environment
    return {
        "environment": environment.name,
        "environment_tier": environment.get_tier_display(),
        "environment_url": reverse("deployments:environment", args=[slug, environment.name]),
        "new_release": release.version,
        "new_url": reverse("releases:release", args=[slug, release.version]),
        "new_detail": f"{len(story.items)} {'item' if len(story.items) == 1 else 'items'}",
        "old_release": now.release,
        "old_since": now.since,
        "old_url": reverse("releases:release", args=[slug, now.release]) if now.release else "",
        "old_label": _old_label(story),
        "new_label": _new_label(story),
    }


def _old_label(story: Story) -> str:
    if story.change_request.deployed_at:
        return "Ran before"
    return "Arrived last" if story.now.doubts else "Runs now"


def _new_label(story: Story) -> str:
    if story.change_request.deployed_at:
        return "Put there"
    return "Would run" if story.is_under_way else "Was to run"


def _may_withdraw(story: Story) -> bool:
    request = story.change_request
    if (ChangeRequestState(request.state), Verb.WITHDRAW) not in TRANSITIONS:
        return False
    own = request.requested_by_id == story.reader.pk
    return own or story.permissions.may(Permission.DEPLOY, request.environment_id)


def _may_waive(story: Story) -> bool:
    """Return whether the reader may accept what a gate has against it; the action asks who made it."""
    request = story.change_request
    is_blocked = any(not GateVerdict(each.outcome).lets_through for each in story.gates)
    may = story.permissions.may(Permission.WAIVE_GATE, request.environment_id)
    return is_blocked and may and request.state in CHECKED_AGAIN


def talk_form(story: Story, data: Any = None) -> CommentForm:
    """Return the form in which the reader says something."""
    request = story.change_request
    people = {request.requested_by.username: request.requested_by.display_name}
    for rule in story.rules:
        people |= {each["username"]: each["name"] for each in rule["eligible"]}
    people.pop(story.reader.username, None)
    approvals = story.policy.of_kind(request.kind).approvals if story.policy else ()
    roles = dict.fromkeys(role for rule in approvals for role in rule.roles)
    return CommentForm(
        data,
        people=[
            *((f"person:{username}", name) for username, name in people.items()),
            *((f"role:{role}", f"everybody with the role {role}") for role in roles),
        ],
        waiting=[
            (each.pk, f"{each.written_by.display_name}: {Truncator(each.text).chars(60)}")
            for each in story.parts.comments
            if each.waits
        ],
    )


def _may_review(story: Story) -> bool:
    """Return whether the reader may do the review that it owes; the action asks who had a part in it."""
    review, request = story.parts.review, story.change_request
    if review is None or review.reviewed_at is not None or not story.reader.is_person:
        return False
    may = story.permissions.may(Permission.APPROVE_CHANGE, request.environment_id)
    return may and story.reader.pk != request.requested_by_id


def _held_later(request: ChangeRequest) -> list[str]:
    """Return what will hold it once everybody has signed; afterwards that is what comes next."""
    waits_for_people = request.state in CHECKED_AGAIN and request.state not in GRANTED
    return request.held_by if waits_for_people and request.held_until != request.not_before else []


def _letting_through(story: Story) -> dict[str, Any]:
    """Return the form that lets it through the calendar, or why the reader may not; others cost no query."""
    request, now = story.change_request, timezone.now()
    if not request.held_by or not story.permissions.may(Permission.MANAGE_CALENDAR):
        return {}
    calendar = calendar_for(request, at=now)
    holding = calendar.holding(now)
    if wider := set_by(story.reader).why_not_through(calendar, holding):
        return {"not_through": wider}
    if not holding:
        return {"override_form": None}
    if own_change := why_not_own_override(request, story.reader):
        return {"not_through": own_change}
    shown = {"reviewed": request.held_by}
    return {"override_form": OverrideForm(initial=shown, auto_id="id_override_%s")}


def _poll(story: Story) -> str:
    """Return how often the page asks what is new; nothing when nothing can be new."""
    if not story.is_under_way:
        return ""
    state = ChangeRequestState(story.change_request.state)
    soon = {ChangeRequestState.CHECKING, ChangeRequestState.APPROVED, ChangeRequestState.QUEUED}
    return POLLED_EVERY if state in BEGUN or state in soon else POLLED_WHILE_WAITING
