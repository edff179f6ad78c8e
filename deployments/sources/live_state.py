"""Combine the last reports of an environment's sources into its live state."""

from collections.abc import Mapping, Sequence
from datetime import datetime

from django.utils import timezone

from audit.entries.timestamps import format_utc
from audit.recording.record import record
from catalog.models import Environment, get_system_user
from common.text_lists import join_first
from deployments.audit_events import DeploymentEvent
from deployments.findings.uncertain_items import confirm_observed_versions
from deployments.live_state.deployed_state import DeployedArtifact
from deployments.live_state.deployed_versions import get_deployed_state
from deployments.models import Deployment, Target
from deployments.models.snapshot_source import SnapshotSource
from deployments.observation.snapshots import take_snapshot
from deployments.sources.attribution import get_reported_images, group_digests
from deployments.sources.pool import SourcePool, record_replacement
from deployments.sources.unverified import explain_unverified
from deployments.sources.verification import record_verification


def combine_reports(environment: Environment) -> str:
    """Take a snapshot of the locked environment, and verify its deployments.

    This opens no finding, because a report says nothing about a later deployment or retirement.

    Returns:
        Why the live state is unknown. Empty if it is known, or if the environment has no source.
    """
    now = timezone.now()
    if not (active := list(environment.snapshot_sources.active())):
        return ""
    state = get_deployed_state(environment.pk)
    approved = state.by_artifact
    deployments = Deployment.objects.in_bulk({run.deployment_id for run in approved.values()})
    matching = {source: _update_artifacts(source, approved, deployments) for source in active}
    by_artifact = {name: deployments[run.deployment_id] for name, run in approved.items()}
    pool = SourcePool(environment, active, by_artifact)
    for source in filter(pool.is_replaced, active):
        record_replacement(source)
        del matching[source]
    # A source whose artifacts were all retired may stop reporting.
    sources = [
        row
        for row in matching
        if row.artifacts or pool.has_unverified_items(row) or not row.is_overdue
    ] or list(matching)
    needed = [source for source in sources if not pool.has_successor(source)] or sources
    since = min((source.due_at for source in needed if source.is_overdue), default=None)
    why_not = _explain_gap(sources, pool, approved)
    images = [image for source in sources for image in get_reported_images(source)]
    if take_snapshot(environment, images, why_not, since=since) and since:
        record(
            DeploymentEvent.SOURCE_OVERDUE,
            subject=environment,
            by=get_system_user(),
            outcome="error",
            why=why_not,
            due_at=format_utc(since),
        )
    _verify(approved, deployments, matching)
    confirm_observed_versions(environment, state, _find_matching_times(matching))
    target = Target.objects.filter(environment=environment)
    target.update(
        polled_at=now,
        reported_until=min(source.overdue_at for source in needed),
        reports_match=not why_not
        and all(
            matching[source] == {*source.artifacts, *group_digests(source)} for source in sources
        ),
    )
    if not why_not:
        oldest = min(source.reported_at for source in sources)
        target.filter(unregistered_at__lt=oldest).update(unregistered_at=None)
    return why_not


def _update_artifacts(
    source: SnapshotSource,
    approved: Mapping[str, DeployedArtifact],
    deployments: Mapping[int, Deployment],
) -> set[str]:
    """Store which artifacts the source covers. Return those of which it has only the deployed version."""
    reported = group_digests(source)
    covered = approved.keys() & {*source.artifacts, *reported}
    matching = {
        name: run.deployment_id
        for name, run in approved.items()
        if name in reported
        and reported[name] <= run.digests
        and source.reported_at >= deployments[run.deployment_id].started_at
    }
    artifacts = {name: source.artifacts.get(name, 0) for name in covered} | matching
    if artifacts != source.artifacts:
        source.artifacts = artifacts
        source.save(update_fields=["artifacts"])
    return set(matching)


def _explain_gap(
    sources: Sequence[SnapshotSource], pool: SourcePool, approved: Mapping[str, DeployedArtifact]
) -> str:
    """Return why a change could go unnoticed, if it could."""
    return (
        _explain_silent_sources(sources, pool)
        or _explain_unconfirmed_sources(sources)
        or _explain_unverified_items(sources)
        or _explain_uncovered_artifacts(sources, approved)
    )


def _explain_silent_sources(sources: Sequence[SnapshotSource], pool: SourcePool) -> str:
    advice = "Check the job, or retire the source."
    overdue = [source.name for source in sources if source.is_overdue]
    if overdue:
        return f"The snapshot from {join_first(overdue)} is overdue. {advice}"
    empty = [source.name for source in sources if not source.images and not pool.has_peer(source)]
    if empty:
        return f"The last snapshot from {join_first(empty)} was empty. {advice}"
    return ""


def _explain_unconfirmed_sources(sources: Sequence[SnapshotSource]) -> str:
    names = [row.name for row in sources if row.environment.protected and not row.is_confirmed]
    if not names:
        return ""
    return f"The credential of {join_first(names)} was not confirmed when it last reported."


def _explain_unverified_items(sources: Sequence[SnapshotSource]) -> str:
    messages = [message for source in sources for message in explain_unverified(source)]
    if not messages:
        return ""
    if len(messages) == 1:
        return messages[0]
    return f"{messages[0]} In all, {len(messages)} items are not verified."


def _explain_uncovered_artifacts(
    sources: Sequence[SnapshotSource], approved: Mapping[str, DeployedArtifact]
) -> str:
    covered = {name for source in sources for name in source.artifacts}
    missing = [
        run.display_name for name, run in approved.items() if run.is_hosted and name not in covered
    ]
    if not missing:
        return ""
    return f"No source reports {join_first(missing)}. Add it to a snapshot job, or retire it."


def _find_matching_times(matching: Mapping[SnapshotSource, set[str]]) -> dict[str, datetime]:
    """Return the artifacts of which every source has only the deployed version, and since when."""
    times: dict[str, datetime] = {}
    differing: set[str] = set()
    for source, names in matching.items():
        differing |= source.artifacts.keys() - names
        for name in names:
            times[name] = min(source.reported_at, times.get(name, source.reported_at))
    return {name: at for name, at in times.items() if name not in differing}


def _verify(
    approved: Mapping[str, DeployedArtifact],
    deployments: Mapping[int, Deployment],
    matching: Mapping[SnapshotSource, set[str]],
) -> None:
    """A version is verified once every source that covers its artifact has only that version."""
    verified = _find_matching_times(matching)
    for pk, deployment in deployments.items():
        runs = [
            run
            for name, run in approved.items()
            if name in verified and run.deployment_id == pk and not run.verification.is_verified
        ]
        if runs:
            sources = {
                source.name
                for source in matching
                for run in runs
                if run.artifact in source.artifacts
            }
            record_verification(deployment, runs, sources)
