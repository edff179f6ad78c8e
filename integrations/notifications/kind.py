"""Base classes for notification types."""

from abc import ABC, abstractmethod
from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from datetime import datetime
from typing import Any, ClassVar, Final

from catalog.models import (
    EnvironmentUserObjectPermission,
    ProjectUserObjectPermission,
    User,
    UserKind,
)
from catalog.permissions import Permission
from deployments.live_state.rollback_warnings import list_crossed_migrations
from integrations.notifications.message import EventContext, Message
from integrations.outbound.text import build_absolute_url, to_single_line, truncate_text
from models_registry.models.finding import VULNERABILITY_KIND
from releases.changes.list_rows import get_change_request_url
from releases.evaluation.gate_summary import summarize_gates
from releases.models import ChangeKind, ChangeRequest
from releases.reasons import Effect, Reason
from releases.reasons.explanation import describe_reasons, get_reason_urls
from releases.reasons.stored import get_reasons
from releases.rules.risks.classification import EXPECTED_IN_ROLLBACK
from releases.states import OPEN_STATES

MAX_RISKS: Final = 4
"""With the other facts, this fills the ten fields of a Slack section."""


class NotificationType(ABC):
    """A type of notification, defined by a module in ``kinds``.

    Attributes:
        title: the label in the preferences form.
        position: the sort order in lists.
        events: the audit event types that can trigger it.
        rescheduling_events: those of ``events`` that change when the message is due.
        is_default: whether it is enabled until the user changes their preferences.
        variant_of: a type that includes this one. A subscription to both gets one message.
        is_mandatory: whether it is sent regardless of preferences.
        is_urgent: whether it is sent immediately and never in a digest.
        needs_action: whether it asks the recipient to act. Other types never delay it.
        skips_actor: whether the user who caused the event is left out.
        deduplicates_webhooks: whether ``get_dedup_key`` also applies to webhooks.
        verb: the last part of the webhook event type; letters only.
    """

    name: ClassVar[str]
    title: ClassVar[str]
    position: ClassVar[int]
    events: ClassVar[Collection[str]]
    rescheduling_events: ClassVar[Collection[str]] = ()
    is_default: ClassVar[bool] = True
    variant_of: ClassVar[str] = ""
    is_mandatory: ClassVar[bool] = False
    is_urgent: ClassVar[bool] = False
    needs_action: ClassVar[bool] = False
    skips_actor: ClassVar[bool] = False
    deduplicates_webhooks: ClassVar[bool] = True
    verb: ClassVar[str]

    def applies_to(self, context: EventContext) -> bool:
        """Return whether this event triggers the notification."""
        return True

    @abstractmethod
    def get_recipient_ids(self, context: EventContext) -> Collection[int]:
        """Return the IDs of the users to notify."""

    def is_urgent_for(self, context: EventContext) -> bool:
        """Return whether the type is urgent, or a rollback or emergency change waits for the recipient."""
        request = context.request
        return self.is_urgent or (
            self.needs_action
            and request is not None
            and request.kind in {ChangeKind.ROLLBACK, ChangeKind.EMERGENCY}
            and request.state in OPEN_STATES
        )

    def is_mandatory_for(self, context: EventContext) -> bool:
        """Return whether the message is sent regardless of preferences."""
        return self.is_mandatory

    def get_due_at(self, context: EventContext) -> datetime | None:
        """Return the earliest send time, or None to send immediately."""
        return None

    def get_dedup_key(self, context: EventContext) -> str:
        """Return a key that prevents duplicates; empty to notify for every event."""
        return ""

    def get_message_id(self, context: EventContext) -> str:
        """Return the message's ID. A subscription gets one message for each ID."""
        return f"{context.event.uid}.{self.variant_of or self.name}"

    def get_reminder_times(self, context: EventContext, first_at: datetime) -> list[datetime]:
        """Return when to repeat the message that is due at ``first_at``, if it is still relevant."""
        return []

    def is_still_relevant(self, context: EventContext, user_id: int | None) -> bool:
        """Return whether the message is still relevant at send time, for one user or in general."""
        return True

    @abstractmethod
    def compose(self, context: EventContext, message_id: str) -> Message:
        """Build the message."""


class FindingNotification(NotificationType):
    """A notification about a finding. Vulnerabilities that are found together share one summary."""

    def get_message_id(self, context: EventContext) -> str:
        if context.data.get("kind") != VULNERABILITY_KIND:
            return super().get_message_id(context)
        return f"{context.data.get('batch', {}).get('id', context.event.uid)}.finding"

    def is_urgent_for(self, context: EventContext) -> bool:
        return context.data.get("kind") == VULNERABILITY_KIND and "severity" in context.data

    @abstractmethod
    def describe_finding(self, context: EventContext, message_id: str) -> Message:
        """Build the message about the event's own finding."""

    def compose(self, context: EventContext, message_id: str) -> Message:
        message = self.describe_finding(context, message_id)
        if not (batch := context.data.get("batch")):
            return message
        count, project = batch["count"], message.project
        return replace(
            message,
            title=f"[{project}] {count} vulnerability findings in production",
            text=f"Matching the running packages against advisories opened {count} findings.",
            facts=tuple(("Finding", truncate_text(text, 400)) for text in batch["examples"]),
            url=build_absolute_url(f"/findings/?project={project}"),
            action="View findings",
            payload={**message.payload, "content": {**message.payload["content"], "count": count}},
        )


class ChangeRequestNotification(NotificationType):
    """A notification about a change request."""

    action: ClassVar[str] = "View change request"
    shows_risks: ClassVar[bool] = False
    """Whether the reader is asked to review the change."""

    def applies_to(self, context: EventContext) -> bool:
        """Require the event's change request to exist."""
        return context.request is not None

    def get_recipient_ids(self, context: EventContext) -> Collection[int]:
        """Notify the requester."""
        return get_requester_ids(_require_change_request(context))

    @abstractmethod
    def get_headline(self, request: ChangeRequest) -> str:
        """Return the part of the title after the change request's label."""

    @abstractmethod
    def get_body(self, context: EventContext, request: ChangeRequest) -> str:
        """Return the message body: what happened and what to do."""

    def compose(self, context: EventContext, message_id: str) -> Message:
        """Build the message from the headline, body and change request details."""
        request = _require_change_request(context)
        environment, release = request.environment.name, request.release.version
        kind = "Rollback " if request.kind == ChangeKind.ROLLBACK else ""
        title = f"[{request.project.slug}] {kind}{request.label} {self.get_headline(request)}"
        title += " (report-only)" if request.report_only else ""
        review = list(_list_review_facts(request)) if self.shows_risks else []
        text = self.get_body(context, request)
        if review and _list_unexpected_risks(
            request
        ):  # a chat digest shows only the start of the text
            text = f"{': '.join(review.pop(0))} {text}"
        return Message(
            id=message_id,
            kind=self.name,
            title=to_single_line(title),
            text=truncate_text(text),
            facts=(
                *review,
                ("Release", release),
                ("Environment", environment),
                ("Project", request.project.name),
                ("Requested by", request.requested_by.display_name),
                ("Reason", truncate_text(to_single_line(request.reason), 300)),
            ),
            url=build_absolute_url(get_change_request_url(request.number)),
            action=self.action,
            thread=request.label,
            project=request.project.slug,
            at=context.event.recorded_at,
            payload=self.build_payload(request),
        )

    def build_payload(self, request: ChangeRequest) -> dict[str, Any]:
        """Return the webhook payload. It has only immutable values, so that retries are identical."""
        return {
            "subject": "changerequest",
            "verb": self.verb,
            "content": {
                "changeRequest": request.label,
                "project": request.project.slug,
                "environment": request.environment.name,
                "tier": request.environment.tier,
                "kind": request.kind,
                "release": request.release.version,
                "contentDigest": request.release.content_digest,
                **({"reportOnly": True} if request.report_only and request.is_final else {}),
            },
        }


def explain_reasons(reasons: Sequence[Reason]) -> str:
    """Return the first explanations, with the links of the first one."""
    if not reasons:
        return ""
    help_link = f"Help: {build_absolute_url(reasons[0].help_path)}"
    return " ".join([describe_reasons(reasons), *get_reason_urls(reasons[0]), help_link])


def _list_unexpected_risks(request: ChangeRequest) -> list[Reason]:
    is_rollback = request.kind == ChangeKind.ROLLBACK
    expected = EXPECTED_IN_ROLLBACK if is_rollback else ()
    risks = [risk for risk in get_reasons(request, Effect.RISK) if risk.code not in expected]
    return sorted(
        risks, key=lambda risk: (not risk.findings, bool(risk.reviewers), not risk.is_serious)
    )


def _list_review_facts(request: ChangeRequest) -> Iterator[tuple[str, str]]:
    risks = _list_unexpected_risks(request)
    for risk in risks[:MAX_RISKS]:
        label = "Serious risk" if risk.is_serious else "Risk"
        text = truncate_text(to_single_line(risk.text), 400)
        yield label, " ".join([text, *get_reason_urls(risk)])
    if others := risks[MAX_RISKS:]:
        yield _summarize_other_risks(others)
    for warning in list_crossed_migrations(request):
        yield "Migrations", warning
    yield "Gates", summarize_gates(request.gate_results.all())


def _summarize_other_risks(risks: Sequence[Reason]) -> tuple[str, str]:
    """Return one fact that names every serious risk, and counts the rest."""
    serious = [truncate_text(to_single_line(row.message), 200) for row in risks if row.is_serious]
    if not serious:
        return "More risks", f"{len(risks)} on the request's page"
    if remaining := len(risks) - len(serious):
        serious.append(f"Other risks: {remaining} on the request's page.")
    return "More serious risks", " ".join(serious)


def get_requester_ids(request: ChangeRequest) -> set[int]:
    """Return the requester's ID, or the contributors' IDs if a pipeline submitted the request."""
    if request.requested_by.kind == UserKind.PERSON:
        return {request.requested_by_id}
    return {contributor.person_id for contributor in request.contributors.all()}


def get_deployer_ids(context: EventContext) -> set[int]:
    """Return the IDs of the users who can deploy to the event's environment."""
    return get_holder_ids(Permission.DEPLOY, context)


def get_holder_ids(permission: Permission, context: EventContext) -> set[int]:
    """Return the IDs of the users who have the permission in the event's environment."""
    grants = EnvironmentUserObjectPermission.objects.with_permission(permission.codename)
    environment_grants = grants.filter(content_object_id=context.environment_id)
    return set(environment_grants.values_list("user_id", flat=True))


def get_administrator_ids(permission: Permission, context: EventContext) -> set[int]:
    """Return the IDs of the users with the permission in the event's project, or else the superusers."""
    grants = ProjectUserObjectPermission.objects.with_permission(permission.codename).filter(
        content_object__slug=context.event.project or "", user__kind=UserKind.PERSON
    )
    superusers = User.objects.filter(is_superuser=True).values_list("pk", flat=True)
    return set(grants.values_list("user", flat=True) or superusers)


def fall_back_to_deployers(user_ids: Collection[int], context: EventContext) -> Collection[int]:
    """Return the users or, if none of them is an active person, those who can deploy."""
    people = User.objects.filter(pk__in=user_ids, kind=UserKind.PERSON, is_active=True)
    return user_ids if people.exists() else get_deployer_ids(context)


def _require_change_request(context: EventContext) -> ChangeRequest:
    if context.request is None:
        raise TypeError(f"{context.event} is not about a change request.")
    return context.request
