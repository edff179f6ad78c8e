"""The risk that snapshots compare less of a folder than before."""

from collections.abc import Iterator, Sequence
from itertools import takewhile

from catalog.models import ArtifactVersion
from releases.context.change import ChangeContext
from releases.models import ChangeKind
from releases.policy.document.conditions import RuleCondition
from releases.reasons import Reason, Risk
from releases.reasons.findings import RiskFinding


def find_wider_exclusions(context: ChangeContext) -> Iterator[Reason]:
    """The digest does not cover exclusions, so this also applies to unchanged content."""
    for step in context.steps:
        approved = [
            pattern
            for row in step.present
            if row.is_certain and not row.report_only
            for pattern in row.version.excluded_paths
        ]
        added = [row for row in step.to.excluded_paths if not _is_covered(row, approved)]
        if added and context.kind == ChangeKind.ROLLBACK:
            accepted = _list_accepted_patterns(context, step.to)
            added = [row for row in added if not _is_covered(row, accepted)]
        if not added:
            continue
        artifact = step.to.artifact
        yield Risk.WIDER_EXCLUSIONS(
            "Snapshots will not detect changes to these paths in {artifact}: {patterns}.",
            artifact=artifact.display_name,
            patterns=", ".join(added),
        ).serious(
            RiskFinding.of(Risk.WIDER_EXCLUSIONS, artifact.pk, row, label=f"exclusion of {row}")
            for row in added
        )


def _list_accepted_patterns(context: ChangeContext, version: ArtifactVersion) -> list[str]:
    """Return the exclusions with which this content has run here. The same risk is accepted once."""
    return [
        pattern
        for artifact, digest, patterns in context.recovery.past_exclusions
        if (artifact, digest) == (version.artifact_id, version.digest)
        for pattern in patterns
    ]


def _is_covered(pattern: str, earlier: Sequence[str]) -> bool:
    """Return whether the earlier patterns provably match every path that this one does."""
    pattern = pattern.rstrip("/")
    if pattern in (row.rstrip("/") for row in earlier):
        return True
    if "/" not in pattern:  # it matches at any depth
        return False
    names = pattern.removeprefix("./").lstrip("/").split("/")
    folder = "/".join(takewhile(frozenset("*?[").isdisjoint, names))
    return bool(folder) and RuleCondition(paths=tuple(earlier)).matches_path(folder)
