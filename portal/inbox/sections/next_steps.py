"""Inbox section: requests whose next step is the user's, such as the review of a model card."""

import json
from collections.abc import Mapping
from typing import Final

from django.urls import reverse

from catalog.models import User
from portal.inbox.section import InboxSection
from releases.changes.list_rows import RequestSummary
from releases.reasons import Effect, Reason
from releases.reasons.reason import Actor
from releases.reasons.stored import REASONS_COLUMN, parse_reason
from releases.workflow.assignees import get_task_key

_MODEL_TASKS: Final[Mapping[str, str]] = {
    Actor.CARD_AUTHOR: "Complete or correct the model card.",
    Actor.CARD_REVIEWER: "Review the model card.",
    Actor.VALIDATOR: "Validate the model.",
}


class NextStepsSection(InboxSection):
    """``releases.workflow.assignees`` chooses the users."""

    name = "next_steps"
    title = "Waiting for you"
    position = 21
    source = f"""releases_changerequest cr
        WHERE cr.state IN ('blocked', 'awaiting_approval', 'scheduled')
          AND cr.assignees ? %(caller)s::bigint::text
          AND {REASONS_COLUMN} IS NOT NULL AND %(caller)s <> ALL(cr.waiting_for)"""
    note_sql = "cr.assignees ->> %(caller)s::bigint::text"
    needs_action = True

    def describe(self, row: RequestSummary, note: str, user: User) -> str:
        reason = _find_reason(row, note)
        if reason is None:
            return ""
        if reason.actor in _MODEL_TASKS:
            return _MODEL_TASKS[reason.actor]
        return reason.message if reason.effect == Effect.BLOCK else reason.next_step

    def get_url(self, row: RequestSummary, note: str) -> str:
        reason = _find_reason(row, note)
        if reason and reason.actor in {Actor.CARD_AUTHOR, Actor.CARD_REVIEWER}:
            return reverse("releases:card", args=[reason.params["artifact_version"]])
        return super().get_url(row, note)


def _find_reason(row: RequestSummary, note: str) -> Reason | None:
    reasons = map(parse_reason, row.details["reasons"] or ())
    return next((reason for reason in reasons if get_task_key(reason) == json.loads(note)), None)


SECTION: Final = NextStepsSection()
