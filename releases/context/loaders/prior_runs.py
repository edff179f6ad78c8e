"""How a release ran in the environments that its policy names as prerequisites."""

from collections.abc import Callable, Iterable, Sequence
from datetime import datetime
from functools import reduce
from typing import TYPE_CHECKING, Any, NamedTuple

from django.db.models import Case, Q, QuerySet, When

from catalog.models import ArtifactVersion
from common.db.compiled_query import compiled_values
from releases.contents.deployed_versions import DeployedTimeSpan, spans_in
from releases.contents.locations import find_relocated_labels
from releases.contents.same_releases import find_relocated_releases
from releases.contents.skipped_artifacts import find_skipped_artifacts
from releases.hooks import WAS_VERIFIED
from releases.models import ChangeRequest, Release
from releases.models.change_request import IS_FULLY_DEPLOYED
from releases.policy.document.document import PromotionRequirement
from releases.states import ChangeRequestState

if TYPE_CHECKING:
    from releases.context.change import ChangeContext

type TimeSpan = tuple[datetime, datetime]


class PriorRun(NamedTuple):
    """A release in one environment.

    Attributes:
        since: the last deployment that counts; None if there is none.
        times: when all of its artifacts were live, if a soak time is required.
        not_applied: the versions that a deployment left out, although this environment will apply them.
        excused: those that this environment will not apply either, and that need no verification.
    """

    since: datetime | None = None
    times: Sequence[TimeSpan] = ()
    is_verified: bool = False
    was_report_only: bool = False
    not_applied: Sequence[str] = ()
    excused: Sequence[str] = ()
    was_rolled_back: bool = False


class PriorDeployment(NamedTuple):
    """A successful deployment of the same content."""

    release_id: int
    environment: str
    former_names: Sequence[str]
    environment_id: int
    at: datetime
    was_verified: bool
    report_only: bool
    not_applied: Sequence[int]
    rolled_back_at: datetime | None = None

    @property
    def names(self) -> tuple[str, ...]:
        return (self.environment, *self.former_names)

    def counts_for(self, request: ChangeRequest) -> bool:
        return request.is_report_only or not self.report_only

    def was_good_at(self, at: datetime) -> bool:
        return self.at <= at and (self.rolled_back_at is None or at < self.rolled_back_at)


class CompleteDeployments(NamedTuple):
    """The deployments that applied every needed version.

    Attributes:
        missing: the needed versions that the last deployment left out, by environment name.
        excused: as in ``PriorRun``.
    """

    rows: list[PriorDeployment]
    needed: list[ArtifactVersion]
    missing: dict[str, list[str]]
    excused: list[str]


def select_complete_deployments(
    rows: Sequence[PriorDeployment],
    versions: Sequence[ArtifactVersion],
    find_skipped: Callable[[], set[int]],
) -> CompleteDeployments:
    """Ignore the deployments that left out a version that the requested environment applies.

    Args:
        rows: oldest first.
        find_skipped: returns the IDs of the artifacts that the requested environment leaves out.
    """
    if skipped := {pk for row in rows for pk in row.not_applied}:
        skipped &= find_skipped()
    needed = [version for version in versions if version.artifact_id not in skipped]
    excused = [str(version) for version in versions if version not in needed]
    missing = {
        name: [str(version) for version in needed if version.artifact_id in row.not_applied]
        for row in rows
        for name in row.names
    }
    artifacts = {version.artifact_id for version in needed}
    complete = [row for row in rows if artifacts.isdisjoint(row.not_applied)]
    return CompleteDeployments(complete, needed, missing, excused)


def load_prior_runs(
    context: "ChangeContext", release: Release, versions: Sequence[ArtifactVersion]
) -> list[dict[str, PriorRun]]:
    """Return, for each promotion requirement of the policy, the runs by environment name."""
    rows = [
        PriorDeployment(*row)
        for row in _load_deployments(release.project_id, release.content_digest)
    ]
    rows = [row for row in rows if not context.gates.required_environments.isdisjoint(row.names)]
    relocated = find_relocated_releases(release.pk, versions, {row.release_id for row in rows})
    rows = [row for row in rows if row.release_id not in relocated]
    requirements = context.policy.promotion_requirements if context.policy else ()
    return [_build_runs(context, requirement, rows, versions) for requirement in requirements]


def _build_runs(
    context: "ChangeContext",
    requirement: PromotionRequirement,
    deployments: Sequence[PriorDeployment],
    versions: Sequence[ArtifactVersion],
) -> dict[str, PriorRun]:
    request = context.change_request
    counted, rolled_back, report_only = _classify(deployments, requirement, request)
    complete = select_complete_deployments(
        counted, versions, lambda: find_skipped_artifacts(request, versions)
    )
    soaked = complete.needed or versions
    spans: Sequence[DeployedTimeSpan] = []
    if requirement.soak_hours:
        spans = spans_in(list({row.environment_id for row in complete.rows}), soaked)
    is_ambiguous = bool(spans and find_relocated_labels(request.environment_id, soaked))

    runs = {}
    for name in requirement.verified_in:
        run = PriorRun(
            times=[],
            was_report_only=name in report_only,
            not_applied=complete.missing.get(name, ()),
            excused=complete.excused,
            was_rolled_back=name in rolled_back,
        )
        last = next((row for row in reversed(complete.rows) if name in row.names), None)
        if last is None:
            runs[name] = run
            continue
        own = [row for row in complete.rows if row.environment_id == last.environment_id]
        times = _find_common_spans(spans, last.environment_id, soaked, context.at)
        # The spans are those of the digests, at any location and in any mode.
        if is_ambiguous or run.was_report_only:
            times = _overlaps(times, [(own[0].at, context.at)])
        is_verified = bool(complete.needed) and any(row.was_verified for row in own)
        runs[name] = run._replace(since=last.at, times=times, is_verified=is_verified)
    return runs


def _classify(
    deployments: Sequence[PriorDeployment],
    requirement: PromotionRequirement,
    request: ChangeRequest,
) -> tuple[list[PriorDeployment], set[str], set[str]]:
    """Return the deployments that count, and where one was rolled back or only reported."""
    counted = []
    rolled_back: set[str] = set()
    report_only: set[str] = set()
    for row in deployments:
        if set(row.names).isdisjoint(requirement.verified_in):
            continue
        if row.rolled_back_at:
            rolled_back.update(row.names)
        elif row.counts_for(request):
            counted.append(row)
        else:
            report_only.update(row.names)
    return counted, rolled_back, report_only


@compiled_values
def _load_deployments(project_id: int, content_digest: str) -> QuerySet[Any, Any]:
    same = Release.objects.filter(project=project_id, content_digest=content_digest)
    completed = Release.objects.filter(base__in=same)
    requests = ChangeRequest.objects.filter(
        IS_FULLY_DEPLOYED | Q(state=ChangeRequestState.ROLLED_BACK),
        release__in=same.order_by().values("pk").union(completed.order_by().values("pk")),
    )
    requests = requests.alias(is_same=Q(release__content_digest=content_digest))
    own = Case(When(is_same=True, then="release"), default="release__base")
    return requests.annotate(own=own).order_by("deployed_at").values_list(
        "own", "environment__name", "environment__former_names", "environment_id", "deployed_at",
        WAS_VERIFIED.load()(), "report_only", "not_applied",
        Case(When(state=ChangeRequestState.ROLLED_BACK, then="state_since")),
    )  # fmt: skip


def _find_common_spans(
    spans: Iterable[DeployedTimeSpan],
    environment_id: int,
    versions: Iterable[ArtifactVersion],
    at: datetime,
) -> list[TimeSpan]:
    """Return the spans during which all artifacts of the release were live, oldest first."""
    times: dict[int, list[TimeSpan]] = {version.artifact_id: [] for version in versions}
    for span in spans:
        if span.environment_id == environment_id:
            times[span.artifact_id].append((span.began, span.ended or at))
    return reduce(_overlaps, times.values())


def _overlaps(spans: list[TimeSpan], others: list[TimeSpan]) -> list[TimeSpan]:
    both = [(max(span[0], other[0]), min(span[1], other[1])) for span in spans for other in others]
    return [(begin, end) for begin, end in both if begin < end]
