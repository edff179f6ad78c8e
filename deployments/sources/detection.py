"""Compare a source's report with the approved versions, using the finding kinds that a cluster has."""

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import replace
from datetime import datetime
from typing import Any, Final

from django.db.models import Q, QuerySet

from catalog.models import ArtifactKind
from common.text_lists import join_first, join_with_and
from deployments.findings.base import DetectedProblem, FindingKind
from deployments.findings.kinds import drift, not_running, unapproved_image, unbound_workload
from deployments.findings.leftovers import LEFT_BY, LeftoverAttribution
from deployments.findings.pending import Detection
from deployments.findings.sync import sync_source_findings
from deployments.live_state.deployed_state import DeployedArtifact
from deployments.models.snapshot_source import SnapshotSource
from deployments.observation.objects import ObservedImage, ReportedKind, format_location
from deployments.sources.attribution import FolderComparison, get_reported_images, group_digests
from deployments.sources.platforms import get_platform_digest
from deployments.sources.rollouts import get_expected_digests
from models_registry.models import Finding

_PLATFORM_ADVICE: Final = (
    " If this is one platform of that image, connect its registry so that Gatehouse can tell."
)


def get_source_findings(source: SnapshotSource) -> QuerySet[Finding]:
    """Return the unresolved findings that come from the source's reports."""
    return Finding.objects.unsettled().filter(
        environment=source.environment_id, facts__snapshot_source=source.name
    )


def compare_report(
    source: SnapshotSource,
    approved: Mapping[str, DeployedArtifact],
    rollouts: Mapping[str, set[str]],
    allowed_before: AbstractSet[ObservedImage],
    changed_after: datetime,
) -> list[Detection]:
    """Return the problems in the report that the source has just sent, the most important first.

    Args:
        allowed_before: from ``find_allowed_images``, before the report replaced the previous one.
        changed_after: the time of the previous report.
    """
    leftovers = LeftoverAttribution(source.environment, approved, changed_after)
    unapproved = _detect_unapproved(source, approved, rollouts, allowed_before)
    detected = [
        *(_attribute(kind, problem, leftovers) for kind, problem in unapproved),
        *_detect_missing(source, approved, rollouts),
    ]
    return sorted(detected, key=lambda detection: detection[0].position)


def add_differing_files(
    detected: Sequence[Detection], comparisons: Mapping[str, FolderComparison]
) -> Iterator[Detection]:
    """Name the files in each problem whose location has a comparison."""
    for kind, problem in detected:
        comparison = comparisons.get(problem.location)
        if not (comparison and problem.unapproved and comparison.artifact == problem.artifact):
            yield kind, problem
            continue
        details = {"files": list(comparison.files), "file_count": comparison.total}
        message = f"{problem.message} Differing files: {describe_files(details, limit=3)}."
        yield kind, replace(problem, message=message, details=details)


def describe_files(details: Mapping[str, Any], *, limit: int) -> str:
    """Return the first differing files of a problem, as in ``a.php (added) and 2 more``."""
    names = [f"{file['path']} ({file['change']})" for file in details["files"][:limit]]
    more = details["file_count"] - len(names)
    return join_with_and([*names, f"{more} more"] if more > 0 else names)


def find_allowed_images(source: SnapshotSource) -> set[ObservedImage]:
    """Return the items of the source's last report that were not a change made outside Gatehouse."""
    changed = set(
        get_source_findings(source)
        .exclude(kind=not_running.KIND.name)
        .exclude(facts__has_key=LEFT_BY)
        .values_list("place", flat=True)
    )
    return {image for image in get_reported_images(source) if image.place not in changed}


def update_findings(
    source: SnapshotSource, approved: Mapping[str, DeployedArtifact], detected: Sequence[Detection]
) -> None:
    """Open and resolve the source's findings."""
    checked = Q(facts__snapshot_source=source.name)
    if not source.images and source.artifacts.keys() & approved.keys():
        checked &= Q(kind=not_running.KIND.name)  # the command that lists the items may have failed
    unknown = {image.place for image in get_reported_images(source) if image.is_unverified}
    if unknown := unknown - {problem.location for _, problem in detected}:
        is_gone = Q(pk__in=_find_reverted(source, unknown))
        checked &= ~Q(place__in=unknown) | Q(facts__has_key="is_there") | is_gone
    sync_source_findings(source.environment, approved, detected, checked)


def _find_reverted(source: SnapshotSource, places: Collection[str]) -> list[int]:
    """Return the findings whose digests are gone. A possible platform is unverified, but has a digest."""
    digests = defaultdict(set)
    for image in get_reported_images(source):
        digests[image.place].add(image.digest or get_platform_digest(source, image))
    findings = get_source_findings(source).filter(place__in=places, facts__has_key="digests")
    return [
        pk
        for pk, place, facts in findings.values_list("pk", "place", "facts")
        if digests[place].isdisjoint({"", *facts["digests"]})
    ]


def _attribute(
    kind: FindingKind, problem: DetectedProblem, leftovers: LeftoverAttribution
) -> Detection:
    """A leftover has the same kind whether or not the previous report had it."""
    was_allowed = kind is not_running.KIND
    problem = leftovers.attribute(problem, is_new=not was_allowed)
    return drift.KIND if was_allowed and LEFT_BY in problem.facts else kind, problem


def _detect_unapproved(
    source: SnapshotSource,
    approved: Mapping[str, DeployedArtifact],
    rollouts: Mapping[str, set[str]],
    allowed_before: AbstractSet[ObservedImage],
) -> Iterator[Detection]:
    groups = defaultdict(list)
    for image in get_reported_images(source):
        if image.workload_kind == ReportedKind.SIDECAR or image.is_unverified:
            continue
        if image.digest not in get_expected_digests(image, approved, rollouts):
            name = image.container if image.workload_kind == ReportedKind.ARTIFACT else ""
            groups[image.place, name].append(image)
    for (_, name), images in groups.items():
        yield _classify(
            source, images, name, approved.get(name), is_new=not allowed_before >= set(images)
        )


def _classify(
    source: SnapshotSource,
    images: Sequence[ObservedImage],
    artifact: str,
    run: DeployedArtifact | None,
    *,
    is_new: bool,
) -> Detection:
    digests = sorted({image.digest for image in images})
    subject = images[0].image.partition("@sha256:")[0] or images[0].container
    facts: dict[str, Any] = {"digests": digests}
    kind: FindingKind = unbound_workload.KIND
    if run:
        kind, facts["approved"] = drift.KIND if is_new else not_running.KIND, run.digest
        cause = "It was changed outside Gatehouse." if is_new else "A deployment left it behind."
        detail = f"{cause} The approved version is {_describe(run)}."
        is_proven = run.platform_digests or source.artifacts.get(artifact) == run.deployment_id
        if run.kind == ArtifactKind.IMAGE and not is_proven:
            detail += _PLATFORM_ADVICE
    elif artifact:
        kind, facts["approved"] = unapproved_image.KIND, ""
        detail = f"{artifact} is retired or not deployed here. Stop it, or request its deployment."
    elif subject.startswith("file:"):  # a growing log must not open a finding with each report
        facts = {"images": [image.image for image in images]}
        detail = "It is not an artifact of this project. Remove it, or leave it out with --exclude."
    else:
        detail = "It is not an artifact of this project. Stop it, or allow it as a sidecar of the target."
    message = f"The source {source} reports {subject} ({join_first(digests)}). {detail}"
    return kind, DetectedProblem(
        images[0].place,
        message,
        {"snapshot_source": source.name, **facts},
        artifact,
        unapproved=frozenset(digests),
    )


def _detect_missing(
    source: SnapshotSource, approved: Mapping[str, DeployedArtifact], rollouts: Collection[str]
) -> Iterator[Detection]:
    reported = group_digests(source)
    for name, run in approved.items():
        if name in source.artifacts and name not in reported and name not in rollouts:
            # A container may have crashed, but a file was removed.
            is_removed = bool(source.images) and run.kind != ArtifactKind.IMAGE
            problem = DetectedProblem(
                format_location(ReportedKind.ARTIFACT, source.name, name),
                f"{_describe(run)} should be running, but the source {source} no longer reports it.",
                {
                    "snapshot_source": source.name,
                    "approved": run.digest,
                    "is_there": not is_removed,
                },
                name,
            )
            yield not_running.KIND, problem


def _describe(run: DeployedArtifact) -> str:
    return f"{run.display_name} {run.version} (CR-{run.number})"
