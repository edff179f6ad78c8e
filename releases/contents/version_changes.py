"""The version change that a release makes in an environment, per artifact.

Approvers approve a change from one version to another. Their approval stays valid while that change
only gets smaller, that is, while any version deployed in the meantime lies between the two.
Otherwise the deployment would revert something, or change more than they saw. Unless ancestry
decides, a version must lie between by label and by age: a hotfix 1.1.1 built after 1.2 may contain a
fix that 1.2 lacks.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from catalog.models import ArtifactVersion
from releases.contents.deployed_versions import DeployedVersion
from releases.contents.included_versions import NON_CUMULATIVE_KINDS
from releases.contents.locations import find_relocated
from releases.contents.version_graph import VersionGraph
from releases.contents.version_order import VersionOrder, find_version_order


@dataclass(frozen=True)
class VersionChange:
    """The change of one artifact.

    Attributes:
        to: the requested version.
        present: the deployed version, and any that may be live after a deployment with an unknown
            result.
        is_relocated: whether a deployed version has its digest, but may be other content.
        graph: the history that ``order`` was read from, shared by the changes of a release.
    """

    to: ArtifactVersion
    present: tuple[DeployedVersion, ...] = ()
    is_relocated: bool = False
    order: VersionOrder = field(default_factory=VersionOrder)
    graph: VersionGraph | None = field(default=None, compare=False)

    @property
    def deployed_id(self) -> int | None:
        """The ID of the version that is known to be deployed."""
        return next((row.version.pk for row in self.present if row.is_certain), None)

    @property
    def replaced(self) -> list[DeployedVersion]:
        """The deployed versions whose digest differs from the requested one."""
        return [deployed for deployed in self.present if deployed.version.digest != self.to.digest]

    @property
    def relabeled_models(self) -> list[DeployedVersion]:
        """The deployed models and datasets that have the requested digest, but another commit."""
        if self.to.artifact.kind not in NON_CUMULATIVE_KINDS:
            return []
        return [
            row
            for row in self.present
            if row.version.digest == self.to.digest and row.version.commit != self.to.commit
        ]

    @property
    def changes_content(self) -> bool:
        """Whether the requested content is not known to be deployed already."""
        is_certain = bool(self.present) and all(present.is_certain for present in self.present)
        return bool(self.replaced) or self.is_relocated or not is_certain

    @property
    def changes_content_or_commit(self) -> bool:
        """Another commit with the deployed digest can still change how it is deployed."""
        return self.changes_content or any(
            deployed.version.commit != self.to.commit for deployed in self.present
        )

    @property
    def undone(self) -> list[DeployedVersion]:
        """The replaced versions that are newer or were built later than the requested one."""
        return [
            deployed
            for deployed in self.replaced
            if self.order.is_newer(deployed.version, self.to)
            or self.order.is_later(deployed.version, self.to)
        ]

    def is_downgrade_from(self, present: DeployedVersion) -> bool:
        return present in self.replaced and self.order.is_known_newer(present.version, self.to)

    def is_assumed_older_than(self, present: DeployedVersion) -> bool:
        """Return whether only the order of registration makes the deployed version the newer one."""
        is_older = present in self.replaced and self.order.is_newer(present.version, self.to)
        return is_older and not self.is_downgrade_from(present)


StatementVersions = list[dict[str, Any]]
"""The deployed versions in a statement: ``[{artifact, version, digest}]``, ordered by artifact name."""


def build_version_changes(
    versions: Iterable[ArtifactVersion], present: Iterable[DeployedVersion]
) -> list[VersionChange]:
    """Return one change per version, ordered by artifact name."""
    by_artifact: dict[int, list[DeployedVersion]] = defaultdict(list)
    for deployed in present:
        by_artifact[deployed.version.artifact_id].append(deployed)
    ordered = sorted(versions, key=lambda version: version.artifact.name)
    pairs = [
        (version, deployed.version)
        for version in ordered
        for deployed in by_artifact[version.artifact_id]
        if deployed.version.digest == version.digest
    ]
    relocated = {version for version, _ in find_relocated(pairs)}
    steps = [
        VersionChange(version, tuple(by_artifact[version.artifact_id]), version in relocated)
        for version in ordered
    ]
    graph = VersionGraph(
        (step.to, pk)
        for step in steps
        if step.changes_content_or_commit
        for pk in {step.deployed_id, *(row.version.pk for row in step.present)}
    )
    compared = [
        (step.to, row.version) for step in steps for row in (*step.replaced, *step.relabeled_models)
    ]
    order = find_version_order(graph, compared)
    return [replace(step, order=order, graph=graph) for step in steps]


def serialize_for_statement(steps: Iterable[VersionChange]) -> StatementVersions:
    """Serialize the deployed versions for the approval statement. First deployments have no entry."""
    return [
        {
            "artifact": deployed.version.artifact.name,
            "version": deployed.version.version,
            "digest": deployed.version.digest,
        }
        | ({} if deployed.is_certain else {"certain": False})
        for step in steps
        for deployed in step.present
    ]


def serialize_for_display(steps: Iterable[VersionChange]) -> list[dict[str, Any]]:
    """Serialize the deployed versions for the API and pages, with their change request and downgrade flag."""
    return [
        {
            "artifact": deployed.version.artifact.name,
            "version": deployed.version.version,
            "digest": deployed.version.digest,
            "change_request": deployed.number,
            "is_certain": deployed.is_certain,
            "is_newer": step.is_downgrade_from(deployed),
        }
        | ({"is_assumed_newer": True} if step.is_assumed_older_than(deployed) else {})
        for step in steps
        for deployed in step.present
    ]


def is_within_approved_change(
    stated: StatementVersions, steps: Iterable[VersionChange], *, undoes: int | None = None
) -> bool:
    """Return whether the change is the one that approvers saw, or a smaller one.

    Args:
        undoes: the request that a rollback undoes. Its approvals cover any outcome of that request.
    """
    digests = {(deployed["artifact"], deployed["digest"]) for deployed in stated}
    deployed_since = [
        (step.to, deployed.version)
        for step in steps
        for deployed in step.replaced
        if (step.to.artifact.name, deployed.version.digest) not in digests
        and deployed.number != undoes
    ]
    if not deployed_since:
        return True
    stated_versions = _load_stated_versions(stated, [to.artifact_id for to, _ in deployed_since])
    order = find_version_order(
        VersionGraph((to, None) for to, _ in deployed_since),
        [
            (other, end)
            for to, other in deployed_since
            for end in (to, *stated_versions[to.artifact_id])
        ],
    )
    return all(
        _lies_between(other, to, stated_versions[to.artifact_id], order)
        for to, other in deployed_since
    )


def _load_stated_versions(
    stated: StatementVersions, artifacts: Iterable[int]
) -> Mapping[int, list[ArtifactVersion]]:
    labels = {(deployed["artifact"], deployed["version"]) for deployed in stated}
    versions = ArtifactVersion.objects.filter(
        artifact__in=artifacts, version__in=[label for _, label in labels]
    )
    by_artifact: dict[int, list[ArtifactVersion]] = defaultdict(list)
    for version in versions.select_related("artifact"):
        if (version.artifact.name, version.version) in labels:
            by_artifact[version.artifact_id].append(version)
    return by_artifact


def _lies_between(
    other: ArtifactVersion,
    to: ArtifactVersion,
    stated: Sequence[ArtifactVersion],
    order: VersionOrder,
) -> bool:
    """If nothing was deployed before, every older version lies between."""
    ends = [to, *stated]
    return not any(
        all(newer(other, end) for end in ends)
        or (stated and all(newer(end, other) for end in ends))
        for newer in (order.is_newer, order.is_later)
    )
