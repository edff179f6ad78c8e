"""Classify standard changes, which a policy allows without approval.

A change is standard only if it meets the policy's conditions and the built-in ones. The inputs and
the result are part of the approval statement, so they are on record and a different result requires
new approvals.
"""

from collections.abc import Iterator, Sequence
from typing import Any, Final

from catalog.models import Artifact
from releases.contents.locations import changes_repository
from releases.contents.version_changes import VersionChange
from releases.contents.version_order import is_prerelease, parse_semver
from releases.context.change import ChangeContext
from releases.history import VersionOutcomes
from releases.models import ChangeKind, ChangeRequest
from releases.policy.document import SemverBump, StandardChangeRules
from releases.policy.standard_change_result import StandardChangeResult
from releases.reasons import ApprovalNeed, Reason
from releases.rules.approvals.approval_free import explain_outcome
from releases.rules.gates.gate_finding import GateFinding
from releases.states import GateVerdict

_JUMPS: Final = (SemverBump.MAJOR, SemverBump.MINOR, SemverBump.PATCH)


def classify_standard_change(
    context: ChangeContext, standard: StandardChangeRules, gates: Sequence[GateFinding]
) -> StandardChangeResult:
    """Check whether the change is a standard change. Statements hash the text of these reasons."""
    change_request, steps, history = context.change_request, context.steps, context.past.outcomes
    changed = [step for step in steps if step.changes_content]
    inputs = {
        "kind": change_request.kind,
        "risk_tier": change_request.project.risk_tier,
        "changes": [_serialize_change(step) for step in changed],
        "gates": {
            str(verdict): count
            for verdict in GateVerdict
            if (count := sum(gate.outcome.outcome == verdict for gate in gates))
        },
    }
    checked = [*changed, *_select_commit_changes(context, standard, gates)]
    against = [*_check_conditions(standard, change_request, checked, gates)]
    if context.changes_values:
        against.append(ApprovalNeed.CHANGED_VALUES("It changes the Helm values."))
    # Unchanged artifacts only accompany a change. Without any change, they are what is requested.
    for step in changed or steps:
        against += _check_history(step, change_request, history)
    for step in steps:
        against += _check_labels(standard, step, history)
    against += _check_moved_images(standard, steps)
    return StandardChangeResult(inputs, tuple(against))


def _select_commit_changes(
    context: ChangeContext, standard: StandardChangeRules, gates: Sequence[GateFinding]
) -> list[VersionChange]:
    """A new commit that changes no digest must meet the conditions with one of its artifacts."""
    covered = {version.commit for version in context.changed}
    steps = [
        step
        for step in context.steps
        if step.changes_content_or_commit and step.to.commit not in covered
        if not step.to.source_paths or context.history.credits
    ]

    def count_reasons(step: VersionChange) -> int:
        return len([*_check_conditions(standard, context.change_request, [step], gates)])

    best = {step.to.commit: step for step in sorted(steps, key=count_reasons, reverse=True)}
    return list(best.values())


def _serialize_change(step: VersionChange) -> dict[str, Any]:
    return {
        "artifact": step.to.artifact.name,
        "kind": step.to.artifact.kind,
        "from": sorted(deployed.version.version for deployed in step.replaced),
        "to": step.to.version,
        "jump": str(get_version_jump(step) or "unknown"),
    }


def _check_conditions(
    standard: StandardChangeRules,
    change_request: ChangeRequest,
    changed: Sequence[VersionChange],
    gates: Sequence[GateFinding],
) -> Iterator[Reason]:
    if change_request.kind != ChangeKind.PROMOTION:
        yield ApprovalNeed.NOT_A_PROMOTION(
            "Only promotions can be standard changes, and this is of kind {kind}.",
            kind=change_request.get_kind_display().lower(),
        )
    if change_request.imported:
        yield ApprovalNeed.NOT_A_PROMOTION(
            "An import of the live state is never a standard change."
        )
    tier = change_request.project.risk_tier
    if standard.risk_tiers and tier not in standard.risk_tiers:
        yield ApprovalNeed.RISK_TIER("The project's risk tier is {tier}.", tier=tier)
    if standard.max_artifacts is not None and len(changed) > standard.max_artifacts:
        yield ApprovalNeed.TOO_MANY_ARTIFACTS(
            "It changes {count} artifacts; the limit is {limit}.",
            count=len(changed),
            limit=standard.max_artifacts,
        )
    unclean = [gate.gate for gate in gates if gate.outcome.outcome != GateVerdict.PASS]
    if unclean:
        yield ApprovalNeed.GATES_NOT_CLEAN(
            "These gates did not pass cleanly: {gates}.", gates=", ".join(dict.fromkeys(unclean))
        )
    for step in changed:
        yield from _check_version_change(standard, step)
    yield from _check_skipped_items(standard, changed, gates)


def _check_skipped_items(
    standard: StandardChangeRules, changed: Sequence[VersionChange], gates: Sequence[GateFinding]
) -> Iterator[Reason]:
    checked = {
        (gate.gate, gate.item.artifact_version_id)
        for gate in gates
        if gate.item and gate.outcome.applicable and not gate.uploaders
    }
    for name in standard.checked_by:
        if skipped := [str(step.to) for step in changed if (name, step.to.pk) not in checked]:
            yield ApprovalNeed.NOT_CHECKED_BY_GATE(
                "The gate {gate} did not check {versions} on evidence from CI.",
                gate=name,
                versions=", ".join(skipped),
            )


def _get_imported_name(artifact: Artifact) -> str:
    """Renaming a model in its registry must not exempt it from approval."""
    return artifact.registry_name if artifact.registry_names[:1] == [artifact.registry_name] else ""


def _check_version_change(standard: StandardChangeRules, step: VersionChange) -> Iterator[Reason]:
    name, artifact = str(step.to), step.to.artifact
    if not standard.touches.covers(
        artifact.name, artifact.kind, step.to.file_name, _get_imported_name(artifact)
    ):
        yield ApprovalNeed.ARTIFACT_NOT_COVERED(
            "It changes {artifact}, which standard changes do not cover.",
            artifact=artifact.display_name,
        )
    if not step.present:
        yield ApprovalNeed.FIRST_DEPLOYMENT(
            "{artifact} is not deployed in this environment yet.", artifact=artifact.display_name
        )
    elif any(step.is_downgrade_from(row) or not row.is_certain for row in step.present):
        yield ApprovalNeed.OLDER_VERSION(
            "{version} is a downgrade, or the deployed version is unknown.", version=name
        )
    elif step.undone:
        yield ApprovalNeed.OLDER_VERSION(
            "{version} was built before the deployed version.", version=name
        )
    elif step.replaced and _exceeds(get_version_jump(step), standard.largest_jump):
        yield ApprovalNeed.VERSION_JUMP(
            "{version} is more than a {limit} step.", version=name, limit=standard.largest_jump
        )


def _check_moved_images(
    standard: StandardChangeRules, steps: Sequence[VersionChange]
) -> Iterator[Reason]:
    """The deployed digest from another repository is the same content, but its workload changes."""
    count = sum(step.changes_content for step in steps)
    for step in steps:
        if step.changes_content or not any(
            changes_repository(step.to, deployed.version) for deployed in step.present
        ):
            continue
        count += 1
        artifact = step.to.artifact
        if not standard.touches.covers(artifact.name, artifact.kind):
            yield ApprovalNeed.ARTIFACT_NOT_COVERED(
                "It moves {artifact} to another image repository, and standard changes do not cover "
                "{artifact}.",
                artifact=artifact.name,
            )
        elif standard.max_artifacts is not None and count > standard.max_artifacts:
            yield ApprovalNeed.TOO_MANY_ARTIFACTS(
                "It moves {artifact} to another image repository, so it changes {count} artifacts; the "
                "limit is {limit}.",
                artifact=artifact.name,
                count=count,
                limit=standard.max_artifacts,
            )


def _check_history(
    step: VersionChange, change_request: ChangeRequest, history: VersionOutcomes
) -> Iterator[Reason]:
    if is_prerelease(step.to.version):
        yield ApprovalNeed.PRERELEASE("{version} is a pre-release.", version=step.to)
    # A replay evaluates a finished request against the history of its own time.
    before = change_request.requested_at if change_request.is_final else None
    outcomes = history.of(step.to, before=before)
    inherited = history.of_other_settings(step.to, before=before)
    adverse = next((outcome for outcome in (*outcomes, *inherited) if outcome.is_adverse), None)
    if adverse is not None:
        yield explain_outcome(step.to, adverse)
    elif outcomes and step.replaced:
        yield ApprovalNeed.EARLIER_OUTCOME(
            "The content of {version} was deployed by CR-{change_request} and later replaced.",
            version=step.to,
            change_request=outcomes[0].number,
        )


def _check_labels(
    standard: StandardChangeRules, step: VersionChange, history: VersionOutcomes
) -> Iterator[Reason]:
    """Prevent a second label on the same digest from making a version jump look smaller."""
    limit, deployed = standard.largest_jump, [present.version.version for present in step.present]
    if limit is None or not deployed:
        return
    if step.replaced:
        jumps = {label: _largest_jump(deployed, label) for label in history.labels_of(step.to)}
        too_far = [label for label, jump in jumps.items() if jump and _exceeds(jump, limit)]
        if too_far:
            yield ApprovalNeed.VERSION_JUMP(
                "{version} has the same digest as {other}, which is more than a {limit} step.",
                version=step.to,
                other=too_far[0],
                limit=limit,
            )
    elif (
        step.to.version not in deployed
        and parse_semver(step.to.version) is not None
        and _exceeds(_largest_jump(deployed, step.to.version), limit)
    ):
        yield ApprovalNeed.VERSION_JUMP(
            "{version} relabels the deployed version {other} by more than a {limit} step.",
            version=step.to,
            other=deployed[0],
            limit=limit,
        )


def _exceeds(jump: SemverBump | None, limit: SemverBump | None) -> bool:
    return limit is not None and (jump is None or _JUMPS.index(jump) < _JUMPS.index(limit))


def get_version_jump(step: VersionChange) -> SemverBump | None:
    """Return the largest jump from a replaced version; None unless all labels are semantic versions."""
    return _largest_jump([present.version.version for present in step.replaced], step.to.version)


def _largest_jump(from_labels: Sequence[str], to_label: str) -> SemverBump | None:
    to = parse_semver(to_label)
    versions = [version for label in from_labels if (version := parse_semver(label)) is not None]
    if to is None or not versions or len(versions) < len(from_labels):
        return None
    if any(version.major != to.major for version in versions):
        return SemverBump.MAJOR
    return (
        SemverBump.MINOR
        if any(version.minor != to.minor for version in versions)
        else SemverBump.PATCH
    )
