"""The project overview: each environment's deployed release and open requests."""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime
from typing import Any, Final
from urllib.parse import urlencode

from django.db.models import QuerySet
from django.urls import reverse
from django.utils import timezone

from catalog.models import Environment, Tier
from catalog.permissions import Permission
from catalog.templatetags.status_styles import StatusStyle
from catalog.views.projects import ProjectPage
from common.db.compiled_query import compiled_query
from deployments.inventory.exposure import get_critical_vulnerabilities, with_exposure
from deployments.live_state.deployed_state import DeployedState
from deployments.live_state.deployed_versions import get_deployed_states
from deployments.live_state.quarantined_environments import get_quarantines_by_environment
from deployments.status.health import Condition, Health, assess_health, find_restrictions
from deployments.status.live_status import with_live_status
from portal.change_requests.final_step import get_next_environment, is_newer_release
from releases.calendar.environment_calendar import load_environment_calendars
from releases.changes.list_rows import (
    build_request_row,
    get_avatar_kind,
    get_change_request_url,
    summarize_blockers,
)
from releases.history.rollback_links import get_rollback_url
from releases.models import ChangeRequest, Release
from releases.states import ACTIVE_STATES, ChangeRequestState

MAX_RECENT_REQUESTS: Final = 6
MAX_IN_PROGRESS_REQUESTS: Final = 100
MAX_REQUESTS_PER_CARD: Final = 3
"""The limit for each environment card."""

_USER_FIELDS: Final = ("username", "full_name", "first_name", "last_name", "kind")
_REQUESTS: Final = (
    ChangeRequest.objects.order_by("-number")
    .only(
        "project", "environment", "state", "kind", "requested_at", "blocking", "rules", "held_until",
        "reason", "report_only", "not_applied", "incident", "release__version",
        "is_immediate", "review__due_at", "review__reviewed_at",
        *(f"{user}__{name}" for user in ("requested_by", "review__owner") for name in _USER_FIELDS),
    )
)  # fmt: skip
"""The columns that the page shows. A whole row has several large JSON documents."""


@compiled_query("target")
def _load_environments(project: int) -> QuerySet[Environment]:
    environments = Environment.objects.filter(project=project).order_by("position")
    return with_exposure(with_live_status(environments))


@compiled_query("sealed_by")
def _load_releases(project: int) -> QuerySet[Release]:
    return Release.objects.filter(project=project).order_by("-id")[:MAX_RECENT_REQUESTS]


@compiled_query("release", "requested_by", "review", "review__owner")
def _load_requests(project: int) -> QuerySet[ChangeRequest]:
    """Return the latest requests, those in progress, and emergency changes awaiting review."""
    newest = ChangeRequest.objects.filter(project=project).order_by("-number").values("pk")
    ids = newest[:MAX_RECENT_REQUESTS].union(
        newest.filter(state__in=ACTIVE_STATES)[:MAX_IN_PROGRESS_REQUESTS],
        newest.filter(review__isnull=False, review__reviewed_at=None)[:MAX_RECENT_REQUESTS],
        all=True,
    )
    return _REQUESTS.filter(pk__in=ids)


@dataclass(kw_only=True)
class EnvironmentCard:
    """Context for ``components/environment_card.html``."""

    name: str
    tier: str
    url: str
    badge: StatusStyle | None = None
    release: str = ""
    release_url: str = ""
    since: datetime | None = None
    artifacts: list[dict[str, Any]] = field(default_factory=list)
    notices: list[dict[str, str]] = field(default_factory=list)
    open_requests: list[dict[str, str]] = field(default_factory=list)
    hidden_count: int = 0
    more_url: str = ""
    action_url: str = ""
    action_label: str = ""


class OverviewPage(ProjectPage):
    """``/projects/<slug>/``."""

    template_name = "portal/project.html"
    tab = "portal:project"

    @property
    def crumbs(self) -> list[tuple[str, str]]:
        """The breadcrumbs, without the project itself."""
        return super().crumbs[:-1]

    def get_context(self) -> dict[str, Any]:
        """Show the environments and recent activity."""
        all_environments = _load_environments(self.project.pk)
        states = get_deployed_states(
            environment for environment in all_environments if environment.retired_at is None
        )
        requests, quarantines = (
            self._get_requests(all_environments),
            get_quarantines_by_environment(states),
        )
        in_progress = _group_in_progress(requests)
        critical, now = get_critical_vulnerabilities(all_environments), timezone.now()
        calendars = load_environment_calendars([environment for environment, _ in states], at=now)
        return {
            **super().get_context(),
            "environments": [
                _add_health(
                    self._build_card(environment, states, state, in_progress),
                    state,
                    assess_health(
                        environment,
                        state,
                        quarantines[environment.pk],
                        critical[environment.pk],
                    ),
                    find_restrictions(environment, calendars[environment.pk], now),
                )
                for environment, state in states
            ],
            "is_being_set_up": self.permissions.has(Permission.MANAGE_PROJECT)
            and self.project.archived_at is None
            and not any(state.release_id for _, state in states),
            "awaiting_protection": [
                row.name
                for row, state in states
                if row.protect_after_setup
                and row.tier == Tier.PRODUCTION
                and not (row.protected or row.report_only)
            ],
            "retired": [
                environment
                for environment in all_environments
                if environment.retired_at is not None
            ],
            "emergencies": _build_emergency_notices(requests),
            "recent": [
                build_request_row(request, ask=summarize_blockers(request), with_risk=False)
                for request in requests[:MAX_RECENT_REQUESTS]
            ],
            "releases": [
                {
                    "release": release,
                    "by": release.sealed_by.display_name,
                    "kind": get_avatar_kind(release.sealed_by),
                }
                for release in _load_releases(self.project.pk)
            ],
            "may_audit": self.permissions.has(Permission.VIEW_AUDIT),
            "may_manage": self.permissions.has(Permission.MANAGE_PROJECT),
            "may_submit": self.permissions.has_in_any_environment(Permission.SUBMIT_CHANGE),
            "may_seal": self.permissions.has(Permission.CREATE_RELEASE),
            "may_register": self.permissions.has(Permission.REGISTER_ARTIFACT),
        }

    def _get_requests(self, all_environments: Iterable[Environment]) -> list[ChangeRequest]:
        """Load the page's requests in one query, reusing the project and environment objects."""
        requests = _load_requests(self.project.pk)
        environments = {environment.pk: environment for environment in all_environments}
        for request in requests:
            request.project = self.project
            request.environment = environments[request.environment_id]
        return requests

    def _build_card(
        self,
        environment: Environment,
        states: Sequence[tuple[Environment, DeployedState]],
        state: DeployedState,
        in_progress: dict[int, list[dict[str, str]]],
    ) -> EnvironmentCard:
        slug = self.project.slug
        open_filter = {"project": slug, "environment": environment.name, "state": "open"}
        card = EnvironmentCard(
            name=environment.name,
            tier=environment.get_tier_display(),
            url=reverse("deployments:environment", args=[slug, environment.name]),
            release=state.release,
            release_url=reverse("releases:release", args=[slug, state.release])
            if state.release
            else "",
            since=state.since,
            open_requests=in_progress[environment.pk][:MAX_REQUESTS_PER_CARD],
            hidden_count=max(0, len(in_progress[environment.pk]) - MAX_REQUESTS_PER_CARD),
            more_url=f"{reverse('portal:changes')}?{urlencode(open_filter)}",
        )
        self._add_action(card, environment, states, state, in_progress)
        return card

    def _add_action(
        self,
        card: EnvironmentCard,
        environment: Environment,
        states: Sequence[tuple[Environment, DeployedState]],
        state: DeployedState,
        in_progress: dict[int, list[dict[str, str]]],
    ) -> None:
        """Add the suggested action to the card, if the user can take it.

        If the live state is unknown, suggest redeploying instead of promoting.
        """
        path = [candidate for candidate, _ in states]
        destination = environment if state.doubts else get_next_environment(path, environment)
        if destination is None or state.release_id is None:
            return
        destination_release_id = next(
            candidate_state.release_id
            for candidate, candidate_state in states
            if candidate == destination
        )
        if not state.doubts and not is_newer_release(state.release_id, destination_release_id):
            return
        if any(request["release"] == state.release for request in in_progress[destination.pk]):
            return  # Already requested; the destination's card shows it.
        if self.permissions.has(Permission.SUBMIT_CHANGE, destination.pk):
            query = urlencode({"release": state.release_id, "environment": destination.pk})
            page = reverse("releases:new-change-request", args=[self.project.slug])
            card.action_url = f"{page}?{query}"
            card.action_label = f"Promote {state.release} to {destination.name}"
            if state.can_redeploy:
                card.action_url += "&kind=rollback"
                card.action_label = f"Redeploy {state.release}"
            elif state.has_failed_rollback:
                card.action_url = get_rollback_url(environment)
                card.action_label = "Roll back"
            elif state.doubts:
                card.action_url = get_rollback_url(environment, f"CR-{state.number}")
                card.action_label = "Roll back"


def _build_emergency_notices(requests: Sequence[ChangeRequest]) -> list[dict[str, str]]:
    """Return notices for the changes that are reviewed afterward, until they have been."""
    return [
        {
            "title": f"{request.review_subject.capitalize()} in {request.environment.name}",
            "text": _describe_emergency(request),
            "url": get_change_request_url(request.number),
            "label": request.label,
        }
        for request in requests
        if request.is_reviewed_afterward
        and (request.state in ACTIVE_STATES or _is_review_pending(request))
    ]


def _is_review_pending(request: ChangeRequest) -> bool:
    """Return whether the post-incident review is still pending."""
    review = getattr(request, "review", None)
    return review is not None and review.reviewed_at is None


def _group_in_progress(requests: Sequence[ChangeRequest]) -> dict[int, list[dict[str, str]]]:
    """Return the requests in progress, by environment ID."""
    in_progress: dict[int, list[dict[str, str]]] = defaultdict(list)
    for request in requests:
        if request.state in ACTIVE_STATES:
            in_progress[request.environment_id].append(
                {
                    "label": f"{request.label} to {request.release.version}",
                    "url": get_change_request_url(request.number),
                    "state": request.state,
                    "release": request.release.version,
                }
            )
    return in_progress


def _describe_emergency(request: ChangeRequest) -> str:
    subject = f"{request.release.version}{f' for {request.incident}' if request.incident else ''}"
    review = getattr(request, "review", None)
    if review is None:
        return f"{subject}: {ChangeRequestState(request.state).label.lower()}."
    reviewer = review.owner.display_name if review.owner else "an approver who was not involved"
    overdue_note = (
        ". The review is overdue, so normal changes are blocked" if review.is_overdue else ""
    )
    return f"{subject} must be reviewed by {reviewer} by {review.due_at:%Y-%m-%d %H:%M} UTC{overdue_note}."


def _build_artifact_rows(state: DeployedState, health: Health) -> list[dict[str, Any]]:
    """Return the deployed artifacts. The observed live state overrides the deployment record."""
    rows = []
    for deployed in state.applied:
        is_drifted = deployed.artifact in health.drifted
        is_approved = (
            health.is_observed
            and deployed.verification.is_verified
            and not (is_drifted or deployed.report_only)
        )
        rows.append(
            {
                "name": deployed.display_name,
                "version": deployed.version,
                "digest": deployed.digest,
                "is_approved": is_approved,
                "is_unseen": not is_approved and not is_drifted,
                "url": reverse("releases:artifact-version", args=[deployed.version_id]),
            }
        )
    return rows


def _add_health(
    card: EnvironmentCard, state: DeployedState, health: Health, restrictions: Sequence[Condition]
) -> EnvironmentCard:
    """Add the health and the restrictions to the card. Quarantined content cannot be promoted."""
    card.badge = health.badge
    restrictions = [
        replace(row, url=f"{card.url}readiness/", action="View readiness")
        if row.kind == "report_only"
        else row
        for row in restrictions
    ]
    card.artifacts = _build_artifact_rows(state, health)
    card.notices = [
        {
            "tone": condition.style.tone,
            "icon": condition.style.icon,
            "title": condition.style.label if condition.url else "",
            "text": condition.message,
            "url": condition.url,
            "label": condition.action,
        }
        for condition in (*health.issues, *health.notes, *restrictions)
    ]
    if state.barred:
        card.action_url = ""
    return card
