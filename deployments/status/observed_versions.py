"""Correct the deployed versions with what has been observed since their deployment."""

from collections.abc import Iterable
from dataclasses import replace

from catalog.models import Environment
from deployments.findings.registry import get_finding_kinds
from deployments.live_state.deployed_state import DeployedArtifact
from deployments.live_state.verification import DigestVerificationStatus
from deployments.observation.display import LiveState
from deployments.status.unregistered import may_run_unregistered


def apply_findings(
    runs: Iterable[DeployedArtifact], findings: Iterable[tuple[str, str | None]]
) -> list[DeployedArtifact]:
    """Mark the versions that do not run as deployed. Accepting the risk does not change that.

    Args:
        findings: the kind and artifact of each open or accepted finding.
    """
    kinds = {name for name, kind in get_finding_kinds().items() if kind.can_restore}
    drifted = {artifact for kind, artifact in findings if kind in kinds}
    return [
        replace(run, verified=False, verification=DigestVerificationStatus.DRIFTED)
        if run.artifact in drifted
        else run
        for run in runs
    ]


def apply_doubts(
    runs: Iterable[DeployedArtifact], environment: Environment, live_state: LiveState
) -> list[DeployedArtifact]:
    """Withdraw the verification of versions that no source reports, or that a job may have replaced."""
    reported = {image.digest for image in live_state.images}
    unverified = {image.container for image in live_state.images if image.is_unverified}

    def is_doubtful(run: DeployedArtifact) -> bool:
        is_missing = run.needs_sources and reported.isdisjoint(run.digests)
        return (
            is_missing
            or run.artifact in unverified
            or may_run_unregistered(environment, [run.since])
        )

    return [
        replace(run, verified=False, verification=DigestVerificationStatus.NOT_COMPARED)
        if run.verification.is_verified and is_doubtful(run)
        else run
        for run in runs
    ]
