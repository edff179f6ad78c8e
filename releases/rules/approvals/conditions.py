"""Select the approval rules whose conditions match a change."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from common.text_lists import join_first
from releases.context.change import ChangeContext
from releases.context.differences import ChangedPart
from releases.gates.gate import Gate
from releases.policy.document import ApprovalRule
from releases.policy.document.combine import BASELINE_NAME_SEPARATOR
from releases.policy.document.conditions import CONFIGURATION_KIND, RuleCondition
from releases.policy.guarded_paths import find_guarded_paths, summarize_paths
from releases.reasons import ApprovalNeed, Reason
from releases.rules.gates.gate_finding import GateFinding
from releases.rules.gates.manifest_gates import reads_manifest_diff
from releases.states import GateVerdict


def apply_conditions(
    context: ChangeContext,
    gates: Sequence[GateFinding],
    rules: Sequence[ApprovalRule],
    *,
    is_standard: bool = False,
) -> list[ApprovalRule]:
    """Return those of one document's rules that apply. A standard change can be left without any."""
    conditions = [rule.when for rule in rules if rule.when]
    falls_back = len(conditions) == len(rules) and any(rule.is_fallback for rule in rules)
    uncovered = (
        _find_uncovered(context, conditions, rules[0]) if falls_back and not is_standard else None
    )
    selected = []
    for rule in rules:
        if rule.when is None:
            selected += [] if is_standard else [rule]
        elif causes := list(dict.fromkeys(_find_causes(context, gates, rule.when))):
            reason = ApprovalNeed.RULE_CONDITION(
                "{title} is required because {causes}.",
                rule=rule.name,
                title=rule.title or rule.name,
                causes=causes,
            )
            scope = () if uncovered else (rule.when,)
            selected.append(replace(rule, when=None, reason=reason, scope=scope))
        elif uncovered:
            selected.append(replace(rule, when=None, reason=uncovered))
    return selected


def _find_causes(
    context: ChangeContext, gates: Sequence[GateFinding], condition: RuleCondition
) -> Iterator[str]:
    """Yield each way in which the change matches the condition, as a clause after "because"."""
    yield from _find_changed_content(context, condition)
    if not context.differences.parts and CONFIGURATION_KIND in condition.kinds:
        yield "it is a redeployment"
    for gate in context.gates.definitions:
        if gate.name in condition.gates and not _passed_cleanly(context, gate, gates):
            yield f"the gate “{gate.title or gate.name}” did not pass cleanly"


def _find_changed_content(context: ChangeContext, condition: RuleCondition) -> Iterator[str]:
    parts = context.differences.parts
    subjects = [part.label for part in parts if condition.matches_item(part.kind, part.names)]
    paths_by_part = context.differences.paths if condition.paths else {}
    changed_paths, unknown_parts = set[str](), []
    for label, paths in paths_by_part.items():
        if paths is None:
            unknown_parts.append(label)
        else:
            changed_paths.update(paths)
    files = summarize_paths(condition, changed_paths)
    if files:
        subjects.append(files)

    if subjects:
        yield f"it changes {join_first(list(dict.fromkeys(subjects)))}"
    elif unknown_parts:
        yield f"the changed files of {join_first(unknown_parts)} are unknown"


def _passed_cleanly(context: ChangeContext, gate: Gate, findings: Sequence[GateFinding]) -> bool:
    """Results for items that do not change are ignored."""
    for finding in findings:
        if finding.gate != gate.name or finding.outcome.outcome == GateVerdict.PASS:
            continue
        if _is_changed(context, gate, finding):
            return False
    return True


def _is_changed(context: ChangeContext, gate: Gate, finding: GateFinding) -> bool:
    """A manifest diff or a new report, such as a plan, describes the change even if the digest stays."""
    if finding.item is None or gate.per_release or reads_manifest_diff(gate):
        return True
    [step] = (row for row in context.steps if row.to.pk == finding.item.artifact_version_id)
    if step.to in context.differences.items or (
        gate.code_review and step.changes_content_or_commit
    ):
        return True
    return any(
        report.release_id == context.release.pk
        or report.artifact_version_id == step.to.pk != deployed.version.pk
        or report.added_at > deployed.since
        for report in finding.sources
        for deployed in step.present
        if deployed.since  # a replay does not know the deployed version
    )


def _find_uncovered(
    context: ChangeContext, conditions: Sequence[RuleCondition], rule: ApprovalRule
) -> Reason | None:
    parts = context.differences.parts or [ChangedPart("a redeployment")]
    labels = [part.label for part in parts if not _is_covered(context, conditions, part)]
    labels = list(dict.fromkeys(labels))
    template = "No rule covers {parts}, so all rules apply."
    if baseline := rule.name.rpartition(BASELINE_NAME_SEPARATOR)[0]:
        template = "No rule of the baseline {baseline} covers {parts}, so all of its rules apply."
    return (
        ApprovalNeed.UNCOVERED_CHANGE(template, parts=labels, baseline=baseline) if labels else None
    )


def _is_covered(
    context: ChangeContext, conditions: Sequence[RuleCondition], part: ChangedPart
) -> bool:
    """Paths must match every file, and gates cover nothing: changing more never asks fewer people."""
    if any(row.matches_item(part.kind, part.names) for row in conditions):
        return True
    paths = (
        context.differences.paths.get(part.label) if any(row.paths for row in conditions) else None
    )
    return bool(paths) and all(
        any(row.matches_path(path.rstrip("/")) for row in conditions) for path in paths or ()
    )


def find_skipped_path_rules(context: ChangeContext) -> Iterator[Reason]:
    """Yield a risk for each rule on paths that a rollback's or an emergency's own rules replace."""
    ordinary = context.effective.policy.approvals if context.effective.policy else ()
    own = context.policy.approvals if context.policy else ()
    if rules := [rule for rule in ordinary if rule.when and rule.when.paths and rule not in own]:
        yield from find_guarded_paths(rules, list(context.differences.paths.values()))
