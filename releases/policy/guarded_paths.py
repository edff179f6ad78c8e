"""Warn when a rollback or an emergency change crosses the paths of an approval rule."""

from collections.abc import Iterable, Iterator, Sequence

from common.text_lists import join_first
from releases.contents.changed_paths import Paths, find_changed_paths
from releases.history.rollback_plans import RollbackPlan
from releases.policy.baselines.effective import EffectivePolicy
from releases.policy.document import ApprovalRule
from releases.policy.document.conditions import RuleCondition
from releases.reasons import Reason, Risk


def summarize_paths(condition: RuleCondition, paths: Iterable[str]) -> str:
    """Return the first of the matching paths as text; empty if none matches."""
    return join_first(sorted(filter(condition.matches_path, paths)))


def find_guarded_paths(rules: Iterable[ApprovalRule], groups: Sequence[Paths]) -> Iterator[Reason]:
    known = {path for paths in groups for path in paths or ()}
    for rule in rules:
        if not (rule.when and rule.when.paths):
            continue
        title = rule.title or rule.name
        if files := summarize_paths(rule.when, known):
            yield Risk.GUARDED_PATHS(
                "It crosses changes to {files}, which normally need approval from {title}.",
                files=files,
                title=title,
            ).serious()
        elif None in groups:
            yield Risk.GUARDED_PATHS(
                "Its changed files are unknown, so it may cross changes to {files}, which "
                "normally need approval from {title}.",
                files=rule.when.paths,
                title=title,
            )


def find_rollback_warnings(effective: EffectivePolicy, plan: RollbackPlan) -> list[str]:
    """Return the messages for the rollback dialog. Runs no query unless a rule names paths."""
    policy, current = effective.policy, plan.history.current_items
    if policy is None or not any(condition.paths for condition in policy.conditions):
        return []
    pairs = [
        (version, item.version_id)
        for version in plan.load_versions()
        if (item := current.get(version.artifact_id)) and item.version_id != version.pk
    ]
    return [
        risk.message for risk in find_guarded_paths(policy.approvals, find_changed_paths(pairs))
    ]
