"""Which build of a label a pipeline job uses, given only its tag or commit."""

from collections.abc import Sequence
from datetime import datetime
from typing import NamedTuple

from django.db.models import Exists, Max, OuterRef, Q

from catalog.artifacts.rebuilds import select_usable_builds
from catalog.environments.promotion_order import list_production_environments
from catalog.models import Project, User
from releases.contents.rebuilds import get_release_origin, load_release_builds
from releases.models import ApprovalDecision, ChangeKind, ChangeRequest, Release, Waiver
from releases.quarantine.lookup import find_active_quarantines
from releases.state_history.reader import find_last_success
from releases.states import ACTIVE_STATES, APPROVED_STATES, STARTED_STATES, ChangeRequestState


class Acceptance(NamedTuple):
    """A request with which production approved or deployed a build, or on which a gate was waived."""

    at: datetime
    request: ChangeRequest
    is_waiver: bool = False


class LabelBuilds:
    """The releases of a label, as one caller uses them."""

    def __init__(self, project: Project, label: str, caller: User) -> None:
        self._project = project
        self._all = load_release_builds(project.pk, label)
        self._usable = select_usable_builds(self._all, get_release_origin, caller)

    @property
    def newest(self) -> Release | None:
        return self._usable[-1] if self._usable else None

    def select(self, environment: str = "", *, is_rollback: bool = False) -> Release | None:
        """Return the release to request or deploy.

        An open rollback comes first, then a newer build that is about to be deployed, then the one
        that production accepted, and then the newest.
        """
        if len(self._all) <= 1 or not self._usable:
            return self.newest
        requests = ChangeRequest.objects.filter(project=self._project).select_related(
            "release__base"
        )
        if environment:
            requests = requests.filter(environment__name__now_or_formerly=environment)
        own = list(requests.filter(_is_for(self._all)).order_by("-number"))
        for row in own:
            if row.kind == ChangeKind.ROLLBACK and row.state in ACTIVE_STATES:
                return _get_build(row)
        if is_rollback and (
            ran := [row for row in own if row.state == ChangeRequestState.DEPLOYED]
        ):
            state = find_last_success(ran[0].environment_id)
            live = requests.get(states=state) if state else ran[0]
            earlier = (row for row in ran if _get_build(row) != _get_build(live))
            is_repeat = live == ran[0] and live.kind == ChangeKind.ROLLBACK
            return _get_build(live if is_repeat else next(earlier, ran[0]))
        accepted = self.find_acceptance()
        ready = [_get_build(row) for row in own if row.state in (*APPROVED_STATES, *STARTED_STATES)]
        choices = {_get_build(accepted.request) if accepted else self.newest, *ready}
        return next(row for row in reversed(self._usable) if row in choices)

    def find_acceptance(self, commit: str = "") -> Acceptance | None:
        """Return production's latest approval or deployment or, without one, the latest waiver.

        It does not count if a rebuild followed it, or its build is quarantined.
        """
        builds = [
            release
            for release in self._usable
            if not commit or any(row.commit == commit for row in release.artifact_versions.all())
        ]
        approval = self._select_latest(self._load_acceptances(builds))
        return approval or self._select_latest(_load_waivers(builds))

    def _select_latest(self, acceptances: Sequence[Acceptance]) -> Acceptance | None:
        current = [row for row in acceptances if row.at >= self._usable[-1].sealed_at]
        current.sort(key=lambda row: row.at, reverse=True)
        return next(
            (row for row in current if not find_active_quarantines(row.request.release)), None
        )

    def _load_acceptances(self, builds: Sequence[Release]) -> list[Acceptance]:
        is_valid = Q(approvals__decision=ApprovalDecision.APPROVED, approvals__voided_at=None)
        requests = ChangeRequest.objects.filter(
            Q(state__in=ACTIVE_STATES) | Q(deployed_at__isnull=False),
            _is_for(builds),
            environment__in=list_production_environments(self._project.pk),
        ).annotate(last_approval=Max("approvals__given_at", filter=is_valid))
        return [
            Acceptance(at, row)
            for row in requests.select_related("release__base", "environment")
            if (at := _get_acceptance_time(row))
        ]


def _is_for(builds: Sequence[Release], path: str = "") -> Q:
    """Match the requests for these builds, also with a chart that Gatehouse added."""
    return Q(**{f"{path}release__in": builds}) | Q(**{f"{path}release__base__in": builds})


def _get_build(request: ChangeRequest) -> Release:
    return request.release.base or request.release


def _load_waivers(builds: Sequence[Release]) -> list[Acceptance]:
    """Load those that a rebuild would lose, in any environment. A rejected build is not worth keeping."""
    waivers = Waiver.objects.active().filter(
        Q(change_request__state__in=[*ACTIVE_STATES, ChangeRequestState.DEPLOYED])
        | Q(artifact_version__isnull=False),
        _is_for(builds, "change_request__"),
    )
    rejections = ChangeRequest.objects.filter(
        release=OuterRef("change_request__release"),
        state=ChangeRequestState.REJECTED,
        state_since__gt=OuterRef("waived_at"),
    )
    rows = waivers.filter(~Exists(rejections)).select_related(
        "change_request__release__base", "change_request__environment"
    )
    return [Acceptance(row.waived_at, row.change_request, is_waiver=True) for row in rows]


def _get_acceptance_time(request: ChangeRequest) -> datetime | None:
    """A request that needs no approver was accepted when it was submitted."""
    is_approved = request.state in APPROVED_STATES and not request.report_only
    default = request.requested_at if is_approved or request.state in STARTED_STATES else None
    return request.deployed_at or vars(request)["last_approval"] or default
