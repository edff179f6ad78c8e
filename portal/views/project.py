"""The project overview: each environment's deployed release and open requests."""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any, Final
from urllib.parse import urlencode

from django.urls import reverse
from django.utils import timezone

from catalog.models import Environment, Project
from catalog.permissions import Permission
from catalog.views.projects import ProjectPage
from deployments.executors.registry import get_executor
from deployments.live_state.deployed_versions import DeployedState, get_deployed_states
from deployments.live_state.quarantined_environments import get_quarantines_by_environment
from deployments.models import Target
from deployments.observation.location import NOT_WATCHED_MESSAGE
from deployments.status.live_status import LiveStatus, get_live_status, with_live_status
from portal.change_requests.next_step import get_next_environment, is_newer_release
from releases.blockers import StartBlocker
from releases.blockers.calendar import find_calendar_blockers
from releases.calendar.environment_calendar import load_environment_calendars
from releases.changes.list_rows import (
    build_request_row,
    get_avatar_kind,
    get_change_request_url,
    summarize_blockers,
)
from releases.models import ChangeKind, ChangeRequest, Release
from releases.quarantine.lookup import QuarantineMatch
from releases.states import ACTIVE_STATES, ChangeRequestState

MAX_RECENT_REQUESTS: Final = 6
MAX_IN_PROGRESS_REQUESTS: Final = 100
MAX_REQUESTS_PER_CARD: Final = 3
"""The limit for each environment card."""


def _load_requests(project: Project) -> list[ChangeRequest]:
    """Return the latest requests, those in progress, and emergency changes awaiting review."""
    newest = ChangeRequest.objects.filter(project=project).order_by("-number").values("pk")
    ids = newest[:MAX_RECENT_REQUESTS].union(
        newest.filter(state__in=ACTIVE_STATES)[:MAX_IN_PROGRESS_REQUESTS],
        newest.filter(review__isnull=False, review__reviewed_at=None)[:MAX_RECENT_REQUESTS],
        all=True,
    )
    requests = ChangeRequest.objects.filter(pk__in=ids).order_by("-number")
    return list(requests.select_related("release", "requested_by", "review__owner"))


@dataclass(kw_only=True)
class EnvironmentCard:
    """Context for ``components/environment_card.html``."""

    name: str
    tier: str
    url: str
    verdict: str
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
        environments = Environment.objects.filter(project=self.project).order_by("position")
        all_environments = list(with_live_status(environments.select_related("target")))
        states = get_deployed_states(
            environment for environment in all_environments if environment.retired_at is None
        )
        requests, quarantines = (
            self._get_requests(all_environments),
            get_quarantines_by_environment(states),
        )
        in_progress = _group_in_progress(requests)
        now = timezone.now()
        calendars = load_environment_calendars([environment for environment, _ in states], at=now)
        releases = Release.objects.filter(project=self.project).select_related("sealed_by")
        return {
            **super().get_context(),
            "environments": [
                add_restriction_notices(
                    add_quarantine_notices(
                        apply_live_state(
                            self._build_card(environment, states, state, in_progress),
                            get_live_status(environment),
                        ),
                        quarantines[environment.pk],
                    ),
                    find_calendar_blockers(calendars[environment.pk], now),
                )
                for environment, state in states
            ],
            "is_being_set_up": self.permissions.has(Permission.MANAGE_PROJECT)
            and self.project.archived_at is None
            and not any(state.release_id for _, state in states),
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
                for release in releases.order_by("-id")[:MAX_RECENT_REQUESTS]
            ],
            "may_audit": self.permissions.has(Permission.VIEW_AUDIT),
            "may_manage": self.permissions.has(Permission.MANAGE_PROJECT),
            "may_submit": self.permissions.has_in_any_environment(Permission.SUBMIT_CHANGE),
            "may_seal": self.permissions.has(Permission.CREATE_RELEASE),
            "may_register": self.permissions.has(Permission.REGISTER_ARTIFACT),
        }

    def _get_requests(self, all_environments: Iterable[Environment]) -> list[ChangeRequest]:
        """Load the page's requests in one query, reusing the project and environment objects."""
        requests = _load_requests(self.project)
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
            verdict=get_environment_status(state),
            release=state.release,
            release_url=reverse("releases:release", args=[slug, state.release])
            if state.release
            else "",
            since=state.since,
            artifacts=build_artifact_rows(state),
            notices=build_environment_notices(environment, state),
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
            card.action_label = (
                f"Redeploy {state.release}"
                if state.doubts
                else f"Promote {state.release} to {destination.name}"
            )


def _build_emergency_notices(requests: Sequence[ChangeRequest]) -> list[dict[str, str]]:
    """Return notices for emergency changes that are in progress or awaiting review."""
    return [
        {
            "title": f"Emergency change in {request.environment.name}",
            "text": _describe_emergency(request),
            "url": get_change_request_url(request.number),
            "label": request.label,
        }
        for request in requests
        if request.kind == ChangeKind.EMERGENCY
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


def get_environment_status(state: DeployedState) -> str:
    """Return the environment's status key, based on how well its deployment was verified."""
    if state.doubts:
        return "in_doubt"
    if not state.release:
        return "empty"
    if not state.verified:
        return "not_seen"
    is_complete = all(run.verification.is_verified for run in state.runs)
    return "as_approved" if is_complete else "partly_verified"


def build_artifact_rows(state: DeployedState) -> list[dict[str, Any]]:
    """Return the deployed artifacts for the environment card."""
    return [
        {
            "name": deployed.artifact,
            "version": deployed.version,
            "digest": deployed.digest,
            "is_approved": deployed.verification.is_verified,
            "is_unseen": not deployed.verification.is_verified,
            "url": reverse("releases:artifact-version", args=[deployed.version_id]),
        }
        for deployed in state.applied
    ]


def apply_live_state(card: EnvironmentCard, observation: LiveStatus | None) -> EnvironmentCard:
    """Update the card with the observed live state, which overrides the deployment record."""
    observation = observation or LiveStatus(NOT_WATCHED_MESSAGE, ())
    drifted = set() if observation.why_not else {drift["artifact"] for drift in observation.astray}
    for run in card.artifacts:
        run["is_approved"] = (
            run["is_approved"] and not observation.why_not and run["name"] not in drifted
        )
        run["is_unseen"] = not run["is_approved"] and run["name"] not in drifted
    if card.verdict not in {"as_approved", "partly_verified"}:
        return card
    if observation.why_not:
        card.verdict = "not_seen"
        card.notices.append({"tone": "unknown", "text": observation.why_not})
    elif observation.astray:
        card.verdict = "astray"
        card.notices += [
            {
                "tone": "bad",
                "text": drift["sentence"],
                "url": reverse("deployments:finding", args=[drift["pk"]]),
                "label": "View finding",
            }
            for drift in observation.astray
        ]
    return card


def add_quarantine_notices(
    card: EnvironmentCard, quarantines: Sequence[QuarantineMatch]
) -> EnvironmentCard:
    """Add quarantine warnings to the card and remove its promote action."""
    if quarantines:
        card.action_url = ""
        title = "Quarantined content is deployed"
        card.notices[:0] = [
            {"tone": "bad", "title": title, "text": match.sentence} for match in quarantines
        ]
    return card


def add_restriction_notices(
    card: EnvironmentCard, restrictions: Iterable[StartBlocker]
) -> EnvironmentCard:
    """Add the active deployment restrictions to the card."""
    card.notices += [
        {"tone": "warn", "icon": "snowflake", "text": restriction.message}
        for restriction in restrictions
    ]
    return card


def build_environment_notices(
    environment: Environment, state: DeployedState
) -> list[dict[str, str]]:
    target: Target | None = getattr(environment, "target", None)
    if target is None:
        return [
            {
                "tone": "warn",
                "text": "No deployment target is configured, so releases cannot be deployed here.",
            }
        ]
    if state.doubts:
        return [{"tone": "bad", "text": unknown_state.sentence} for unknown_state in state.doubts]
    executor = get_executor(target)
    if state.release and not state.verified and not executor.compares_digests:
        text = f"Deployed {executor.adverb}. Digests were not verified."
        return [{"tone": "neutral", "text": text}]
    return [
        {"tone": "unknown", "text": f"{run.artifact}: {run.verification.reason}"}
        for run in state.runs
        if state.verified and not run.verification.is_verified
    ]
