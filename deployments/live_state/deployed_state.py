"""What an environment runs, with how far each version was verified and whether it is quarantined.

A release changes only the artifacts it contains, so the versions can come from several releases.
"""

from dataclasses import dataclass
from datetime import datetime
from typing import Final

from catalog.artifacts.identity import READ_BY_DIGEST
from catalog.models import ArtifactKind
from deployments.live_state.verification import DigestVerificationStatus


@dataclass(frozen=True, kw_only=True)
class DeployedArtifact:
    """An artifact version that is deployed to an environment."""

    artifact: str
    kind: str
    version: str
    version_id: int
    digest: str
    release: str
    number: int
    verified: bool
    """Whether the workload was compared and its state has not become unknown since.

    Images are compared by digest, and models by URI and annotation. See ``verification`` for what
    that proves.
    """
    verification: DigestVerificationStatus
    """What pages and the API may claim."""
    uri: str
    platform_digests: tuple[str, ...] = ()
    registry_name: str = ""
    report_only: bool = False
    needs_sources: bool = False
    """Whether only snapshot sources have verified it."""
    deployment_id: int = 0
    since: datetime | None = None

    @property
    def display_name(self) -> str:
        return self.registry_name or self.artifact

    @property
    def digests(self) -> frozenset[str]:
        """The digests that a container of this version may report: the index's and each platform's."""
        return frozenset({self.digest, *self.platform_digests})

    @property
    def is_hosted(self) -> bool:
        """Whether a host runs it. A dataset, chart, prompt or provider's model is stored elsewhere."""
        return self.kind not in {ArtifactKind.DATASET, *READ_BY_DIGEST}

    def is_loaded_from(self, uri: str) -> bool:
        """Return whether a model server's URI is this version's. An S3 folder's URI gains a slash."""
        return uri in {self.uri, f"{self.uri}/"}


@dataclass(frozen=True, kw_only=True)
class UnknownDeploymentState:
    """A change request that has not succeeded, and that may have changed some artifacts."""

    number: int
    artifacts: tuple[str, ...]
    display_names: tuple[str, ...] = ()
    is_running: bool = False
    ended_at: datetime | None = None
    is_rollback: bool = False
    """Whether it was to undo another request."""
    can_roll_back: bool = True
    """False if none of the artifacts has an earlier version."""
    digests: frozenset[str] = frozenset()
    """The digests that it may have added, including each platform's."""

    @property
    def sentence(self) -> str:
        """A user-facing explanation."""
        names = ", ".join(self.display_names or self.artifacts)
        if self.is_running:
            return f"CR-{self.number} is deploying, so the state of these artifacts is uncertain: {names}."
        actions = "Roll back, deploy or retire" if self.can_roll_back else "Deploy or retire"
        return (
            f"CR-{self.number} did not complete and may not have been fully rolled back, so the "
            f"state of these artifacts is unknown: {names}. {actions} them to resolve this."
        )


@dataclass(frozen=True, kw_only=True)
class DeployedState:
    """An environment's deployed state. ``release`` is the most recently deployed release."""

    release: str = ""
    release_id: int | None = None
    content_digest: str = ""
    number: int | None = None
    since: datetime | None = None
    verified: bool = False
    """Whether the running pods' digests were compared at deployment time."""
    runs: tuple[DeployedArtifact, ...] = ()
    """One for each artifact: its last applied version, or else the one in ``not_applied``."""
    not_applied: tuple[DeployedArtifact, ...] = ()
    """The items of the latest release that the target did not apply, and that were not deployed before."""
    doubts: tuple[UnknownDeploymentState, ...] = ()
    """Newest first. Covers only artifacts that have not been deployed or observed since."""
    barred: frozenset[str] = frozenset()
    """The quarantined digests among the deployed versions and the release."""
    in_progress: UnknownDeploymentState | None = None
    """The running deployment, if it changes any artifact."""
    is_partly_retired: bool = False
    """Whether an artifact of the latest release has been retired since."""

    @property
    def by_artifact(self) -> dict[str, DeployedArtifact]:
        return {version.artifact: version for version in self.applied}

    @property
    def has_failed_rollback(self) -> bool:
        """Whether the last attempt was a rollback, so that the latest release may be the faulty one."""
        return bool(self.doubts) and self.doubts[0].is_rollback

    @property
    def can_redeploy(self) -> bool:
        """Whether an artifact is uncertain that deploying the latest release again would restore."""
        if self.has_failed_rollback:
            return False
        latest = {run.artifact for run in self.applied if run.number == self.number}
        return any(latest.intersection(doubt.artifacts) for doubt in self.doubts)

    @property
    def report_only(self) -> bool:
        """Whether any of the versions was deployed in report-only mode."""
        return any(run.report_only for run in self.runs)

    @property
    def applied(self) -> list[DeployedArtifact]:
        """The approved artifacts that were deployed."""
        return [
            run for run in self.runs if run.verification != DigestVerificationStatus.NOT_APPLIED
        ]

    @property
    def items(self) -> list[DeployedArtifact]:
        """The applied versions, then those that were not."""
        return [*self.applied, *self.not_applied]

    @property
    def verified_by_job(self) -> list[DeployedArtifact]:
        """The versions whose files the pipeline job verified, and that were not observed."""
        return [
            run for run in self.runs if run.verification == DigestVerificationStatus.VERIFIED_BY_JOB
        ]

    @property
    def all_compared(self) -> bool:
        """Whether every approved artifact was deployed and compared by digest."""
        return {run.verification for run in self.items} == {DigestVerificationStatus.COMPARED}


EMPTY_DEPLOYED_STATE: Final = DeployedState()
