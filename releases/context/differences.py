"""What a change request alters, as the conditions of approval rules see it."""

from collections import defaultdict
from collections.abc import Iterator
from typing import Final, NamedTuple

from catalog.models import ArtifactKind, ArtifactVersion
from releases.contents.author_credits import SCRIPTS, VALUES, Part
from releases.contents.changed_paths import Paths, find_changed_paths, join_paths
from releases.contents.code_reviews import ReviewProblem
from releases.contents.locations import changes_repository
from releases.contents.past_decisions import find_repeated_report_only
from releases.contents.version_changes import VersionChange
from releases.context.fact import FactGroup, fact
from releases.policy.document.conditions import CONFIGURATION_KIND

_INCOMPLETE_MERGES: Final = {ReviewProblem.TRUNCATED, ReviewProblem.DIVERGED}


class ChangedPart(NamedTuple):
    """A changed item, or a change to the configuration.

    Attributes:
        label: completes "It changes …", and is the key in ``DifferenceFacts.paths``.
        names: those by which a condition can select its artifact.
        sources: the parts of the history whose authors wrote it.
    """

    label: str
    kind: str = CONFIGURATION_KIND
    names: tuple[str, ...] = ()
    sources: tuple[Part, ...] = ()


class DifferenceFacts(FactGroup):
    """``ChangeContext.differences``. Only a policy with conditions reads them."""

    @fact
    def items(self) -> list[ArtifactVersion]:
        """The versions with other content, from another image repository, or awaiting a first approval."""
        steps = self._change.steps
        repeated = find_repeated_report_only(steps)
        return [
            step.to
            for step in steps
            if step.changes_content
            or any(
                row in repeated or changes_repository(step.to, row.version) for row in step.present
            )
        ]

    @fact
    def parts(self) -> list[ChangedPart]:
        """Empty for a redeployment."""
        parts = [
            *map(_describe_item, self.items),
            *map(self._describe_configuration, self.configuration),
        ]
        parts += self._list_interfaces()
        warnings = (self._change.change_request.delivery or {}).get("warnings")
        if warnings and any(
            part.kind in {CONFIGURATION_KIND, ArtifactKind.CHART} for part in parts
        ):
            # Values or a chart can add a workload that loads a model without releasing it.
            parts.append(ChangedPart("a reference to a model", ArtifactKind.MODEL))
        return parts

    def _list_interfaces(self) -> Iterator[ChangedPart]:
        """An incompatible model concerns the approvers of the code that calls it."""
        models = self._change.models
        for row in models.incompatible:
            artifact = row.version.artifact
            label = f"how callers must use the model {artifact.display_name}"
            for caller in models.callers:
                yield ChangedPart(label, caller.kind, (caller.name,), (artifact.pk,))

    def _describe_configuration(self, label: str) -> ChangedPart:
        moved = [step.to.artifact_id for step in self._new_commits] if label == SCRIPTS else []
        return ChangedPart(label, sources=(label, *moved))

    @fact
    def _new_commits(self) -> list[VersionChange]:
        """The items that keep their content, but come with another commit."""
        commits = {"", *(version.commit for version in self.items)}
        steps = [step for step in self._change.steps if step.changes_content_or_commit]
        return [step for step in steps if step.to.commit not in commits]

    @fact
    def configuration(self) -> list[str]:
        """The labels of what changes besides the items."""
        change = self._change
        changes = {
            VALUES: change.changes_values,
            SCRIPTS: self._new_commits or change.target.runs_new_commit or change.target.scripts,
            "the manifests": change.target.dry_run and change.target.dry_run.side_effects,
        }
        return [label for label, is_changed in changes.items() if is_changed]

    @fact
    def paths(self) -> dict[str, Paths]:
        """The changed repository paths, by the label of their part."""
        change, found = self._change, defaultdict(list)
        for version, paths in self.item_paths:
            found[_describe_item(version).label if version in self.items else SCRIPTS].append(paths)
        if change.target.runs_new_commit:
            found[SCRIPTS].append(None)
        elif scripts := change.target.scripts:
            listed = [commit.get("paths") for commit in scripts.commits]
            found[SCRIPTS].append(None if scripts.gap or not listed else join_paths(listed))
        if change.changes_values and not change.restored:
            is_claim = change.people.get_issuers(change.change_request.confirmation_ids)
            found[VALUES].append(
                None if is_claim else join_paths([change.values_history.changed_paths])
            )
        return {label: join_paths(groups) for label, groups in found.items()}

    @fact
    def item_paths(self) -> list[tuple[ArtifactVersion, Paths]]:
        return list(self._find_item_paths())

    def _find_item_paths(self) -> Iterator[tuple[ArtifactVersion, Paths]]:
        """Either source is enough. If both know the range, a path from either counts."""
        change = self._change
        pairs = [
            (step.to, pk)
            for step in change.steps
            if step.changes_content_or_commit
            for pk in {step.deployed_id, *(row.version.pk for row in step.present)}
        ]
        has_reviews = change.policy and change.policy.reads_code_reviews
        reviewed = {
            step.to: join_paths(
                None if row.problem in _INCOMPLETE_MERGES else row.files for row in source.merges
            )
            for step, source in (change.gates.code_reviews.ranges if has_reviews else ())
            if source.merges and not source.problem
        }
        for (version, _), reported in zip(
            pairs, find_changed_paths(pairs, change.version_graph), strict=True
        ):
            known = [paths for paths in (reported, reviewed.get(version)) if paths is not None]
            yield version, join_paths(known) if known else None


def _describe_item(version: ArtifactVersion) -> ChangedPart:
    artifact = version.artifact
    names = filter(None, (artifact.name, version.file_name, *artifact.registry_names))
    label = f"the {artifact.get_kind_display().lower()} {artifact.display_name}"
    return ChangedPart(label, artifact.kind, tuple(names), (artifact.pk,))
