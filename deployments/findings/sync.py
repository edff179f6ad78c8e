"""Open and resolve findings automatically. Called inside an action that has locked the environment."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import datetime
from typing import Any, Final

from django.db.models import Q, QuerySet
from django.utils import timezone

from catalog.models import Environment
from catalog.models.user import UserKind
from deployments.executors.port import Pointer, PointerState
from deployments.findings.adoptions import ADOPTION_KEY, supersede_adoption
from deployments.findings.base import DetectedProblem, FindingKind
from deployments.findings.configuration.baseline import compare_configuration
from deployments.findings.configuration.storage import save_diff
from deployments.findings.context import DetectionContext
from deployments.findings.context_builder import build_detection_context
from deployments.findings.jobs import record_finished_jobs
from deployments.findings.kinds import drift, unapproved_image
from deployments.findings.pending import Detection, ProblemGracePeriodTracker
from deployments.findings.pointers import detect_pointer_problems
from deployments.findings.registry import detect_problems, get_finding_kinds
from deployments.findings.transitions import (
    close_finding,
    open_finding,
    reopen_finding,
    supersede_finding,
)
from deployments.findings.uncertain_items import confirm_observed_versions
from deployments.live_state.deployed_state import DeployedArtifact
from deployments.live_state.deployed_versions import get_deployed_state
from deployments.models import Deployment, DeploymentState, Target
from deployments.observation.cache import NamespaceObservation
from deployments.observation.model_references import ObservedModel
from models_registry.models import Finding
from releases.models import ChangeRequest, ReleaseItem

MAX_FINDINGS_PER_SYNC: Final = 100
"""The limit per transaction, highest priority first, so that the environment is not locked for long."""


def sync_findings(
    environment: Environment,
    target: Target,
    observation: NamespaceObservation,
    pending: ProblemGracePeriodTracker,
    models: Sequence[ObservedModel] = (),
) -> None:
    """Update the environment's findings to match an observation.

    Differences are expected during a deployment, so only images that none explains are reported then.
    """
    now = timezone.now()
    # Check this before reading the approved versions, because a deployment can end in between.
    unobserved = Deployment.objects.unfinished()
    if last := observation.after_deployment:
        unobserved |= Deployment.objects.filter(state=DeploymentState.SUCCEEDED, pk__gt=last)
    is_deploying = unobserved.filter(environment=environment).exists()
    context = replace(build_detection_context(environment, target, observation), models=models)
    if is_deploying:
        for kind, problem in pending.get_due(_detect_undeployed_images(context), now):
            _open(context, kind, problem)
        return
    context = replace(context, configuration=compare_configuration(target, context))
    detected = list(detect_problems(context))
    _apply_detections(context, detected, pending.get_due(detected, now), pending, now)
    if context.state.doubts:
        matching = _find_matching(context) - {problem.artifact for _, problem in detected}
        confirm_observed_versions(environment, context.state, dict.fromkeys(matching, now))
    if context.configuration.since:
        runs = set(sorted(pending.finished_jobs)[:MAX_FINDINGS_PER_SYNC])
        record_finished_jobs(context, runs)
        pending.finished_jobs -= runs


def _find_matching(context: DetectionContext) -> set[str]:
    """Return the artifacts whose workloads all run only the deployed version."""
    results = [
        (model.deployed.version.artifact.name, model.is_approved) for model in context.models
    ]
    for bound in context.bound:
        if bound.approved:
            digests = {image.digest for image in bound.images}
            if bound.specified and bound.specified.digest:
                digests.add(bound.specified.digest)
            results.append((bound.approved.artifact, digests == {bound.approved.digest}))
    return {name for name, _ in results} - {name for name, matches in results if not matches}


def _detect_undeployed_images(context: DetectionContext) -> list[Detection]:
    """Return the running images, not yet reported, that no deployment to the environment has included."""
    kind, environment = unapproved_image.KIND, context.environment
    problems = [problem for problem in kind.detect(context) if problem.facts["approved"]]
    if not problems:
        return []
    digests = [digest for problem in problems for digest in problem.facts["digests"]]
    items = ReleaseItem.objects.filter(
        Q(artifact_version__digest__in=digests)
        | Q(artifact_version__platform_digests__has_any_keys=digests),
        release__change_requests__deployments__environment=environment,
    ).values_list("artifact_version__digest", "artifact_version__platform_digests")
    deployed = {digest for own, platforms in items for digest in (own, *platforms)}
    reported = set(
        Finding.objects.unsettled().filter(environment=environment).values_list("place", flat=True)
    )
    return [
        (kind, problem)
        for problem in problems
        if problem.location not in reported and not deployed.issuperset(problem.facts["digests"])
    ]


def sync_pointer_findings(environment: Environment, states: Mapping[Pointer, PointerState]) -> None:
    """Update the environment's findings to match a reading of its polled target."""
    if Deployment.objects.unfinished().filter(environment=environment).exists():
        return
    now, state = timezone.now(), get_deployed_state(environment.pk)
    approved = state.by_artifact
    context = DetectionContext(environment, (), approved, NamespaceObservation())
    detected = list(detect_pointer_problems(environment, states, approved))
    _apply_detections(context, detected, detected, ProblemGracePeriodTracker(), now)
    read = approved.keys() & {pointer.artifact for pointer in states}
    matching = read - {problem.artifact for _, problem in detected}
    confirm_observed_versions(environment, state, dict.fromkeys(matching, now))


def sync_source_findings(
    environment: Environment,
    approved: Mapping[str, DeployedArtifact],
    detected: Sequence[Detection],
    checked: Q,
) -> None:
    """Update the findings that a source's report has checked."""
    context = DetectionContext(environment, (), approved, NamespaceObservation())
    _apply_detections(
        context, detected, detected, ProblemGracePeriodTracker(), timezone.now(), checked
    )


def _apply_detections(
    context: DetectionContext,
    detected: Sequence[Detection],
    due: Sequence[Detection],
    pending: ProblemGracePeriodTracker,
    now: datetime,
    *conditions: Q,
) -> None:
    environment = context.environment
    watched = [
        finding_kind.name
        for finding_kind in get_finding_kinds().values()
        if finding_kind.is_watched
    ]
    rows = Finding.objects.unsettled().filter(
        *conditions, environment=environment, kind__in=watched
    )
    unresolved = {(row.kind, row.place): row for row in rows}
    current = {(kind.name, problem.location): problem for kind, problem in detected}
    restored = list(_find_restored_drift(context, unresolved))
    current |= {(drift.KIND.name, problem.location): problem for problem in restored}
    _update_unresolved(context, unresolved, current, now)
    reported = {*unresolved, *((unapproved_image.KIND.name, row.location) for row in restored)}
    new = [
        (kind, problem) for kind, problem in due if (kind.name, problem.location) not in reported
    ]
    for kind, problem in new[:MAX_FINDINGS_PER_SYNC]:
        _open(context, kind, problem)
    if len(new) > MAX_FINDINGS_PER_SYNC:
        pending.next_check_at = now
    _schedule_acceptance_expiry(pending, rows, now)


def _find_restored_drift(
    context: DetectionContext, unresolved: Mapping[tuple[str, str], Finding]
) -> Iterator[DetectedProblem]:
    """Yield the drift that a failed deployment has restored. Gatehouse then owns the changed field."""
    for bound in context.bound:
        finding = unresolved.get((drift.KIND.name, bound.location))
        if finding is None or bound.specified is None or bound.approved is None:
            continue
        facts = {name: value for name, value in finding.facts.items() if name != ADOPTION_KEY}
        is_unchanged = (facts.get("image"), facts.get("approved")) == (
            bound.specified.image,
            bound.approved.digest,
        )
        if is_unchanged and not bound.specified.by:
            yield DetectedProblem(bound.location, finding.sentence, facts)


def _update_unresolved(
    context: DetectionContext,
    unresolved: dict[tuple[str, str], Finding],
    current: Mapping[tuple[str, str], DetectedProblem],
    now: datetime,
) -> None:
    """Resolve or reopen existing findings, and remove the resolved ones from ``unresolved``."""
    for key, finding in list(unresolved.items()):
        problem = current.get(key)
        if not get_finding_kinds()[finding.kind].is_checked(context, finding.place):
            continue
        facts = {name: value for name, value in finding.facts.items() if name != ADOPTION_KEY}
        if problem is None:
            close_finding(unresolved.pop(key), "The problem is no longer detected.")
        elif _facts(problem) != {**facts, **problem.details}:
            supersede_finding(unresolved.pop(key))
        elif finding.accepted_until is not None and finding.accepted_until <= now:
            reopen_finding(finding)
        if key not in unresolved:
            supersede_adoption(finding)


def _schedule_acceptance_expiry(
    pending: ProblemGracePeriodTracker, rows: QuerySet[Finding], now: datetime
) -> None:
    ends = rows.filter(accepted_until__gt=now).order_by("accepted_until")
    first: datetime | None = ends.values_list("accepted_until", flat=True).first()
    times = [time for time in (pending.next_check_at, first) if time is not None]
    pending.next_check_at = min(times, default=None)


def _open(context: DetectionContext, kind: FindingKind, problem: DetectedProblem) -> None:
    approved = context.approved.get(problem.artifact)
    owner = None
    if approved is not None:
        request = ChangeRequest.objects.select_related("requested_by").get(pk=approved.number)
        owner = request.requested_by if request.requested_by.kind == UserKind.PERSON else None
    finding = open_finding(
        context.environment,
        kind.name,
        place=problem.location,
        sentence=problem.message,
        severity=kind.severity(context),
        facts=_facts(problem),
        owner=owner,
    )
    if problem.changes:
        save_diff(finding, problem.changes)


def _facts(problem: DetectedProblem) -> dict[str, Any]:
    return {
        **problem.facts,
        **problem.details,
        **({"artifact": problem.artifact} if problem.artifact else {}),
    }
