"""Decide whether new approval rules ask for at least the old approvals, whatever the change."""

from collections.abc import Collection, Iterator, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import replace
from itertools import combinations, product
from typing import Final, NamedTuple

from catalog.models import ArtifactKind
from releases.models import ChangeKind
from releases.policy.baselines.effective import EffectivePolicy
from releases.policy.document import ApprovalRule
from releases.policy.document.combine import combine_rules
from releases.policy.document.conditions import CONFIGURATION_KIND
from releases.policy.quorum import QuorumRule, solve_quorum
from releases.rules.approvals.approval_free import has_approval_free_path

Rules = Sequence[ApprovalRule]
Terms = frozenset[tuple[str, str]]

MAX_VARIABLES: Final = 10
"""With more conditions and model tiers, the cases are too many, and an edit of the rules is reviewed."""
_EVERY_KIND: Final = {("kinds", kind) for kind in (*ArtifactKind.values, CONFIGURATION_KIND)}


class _Case(NamedTuple):
    """What the old rules find in a change.

    Attributes:
        matched: the conditions that match. So does any wider one.
        uncovered: the coverages that miss a part of it. So does any narrower one.
    """

    matched: set[Terms]
    uncovered: set[Terms]

    def get_rules(self, policy: EffectivePolicy, kind: str, exempt: Collection[str] = ()) -> Rules:
        """Return the rules that are certain to apply; see ``releases.rules.approvals.conditions``."""
        return combine_rules(
            self._select(layer.for_change_kind(kind).approvals, is_standard=name in exempt)
            for name, layer in policy.layers.items()
        )

    def get_remaining_rules(self, policy: EffectivePolicy, immediate: Collection[str]) -> Rules:
        """Return the rules for a rollback that is immediate under these layers."""
        return combine_rules(
            self._select(layer.for_change_kind(ChangeKind.ROLLBACK).approvals, is_standard=False)
            for name, layer in policy.layers.items()
            if name not in immediate
        )

    def _select(self, rules: Rules, *, is_standard: bool) -> Rules:
        coverage = _get_coverage(rules)
        is_uncovered = coverage is not None and any(coverage <= other for other in self.uncovered)
        return [
            replace(rule, when=None)
            for rule in rules
            if (rule.when and any(terms <= rule.when.terms for terms in self.matched))
            or (not is_standard and (is_uncovered or not rule.when))
        ]


def keeps_approvals(new: EffectivePolicy, old: EffectivePolicy, narrowed: AbstractSet[str]) -> bool:
    """``narrowed`` are the layers whose `standard` section exempts no more changes than before."""
    if _summarize(new) == _summarize(old):
        return True
    rules = [
        rule
        for side in (new, old)
        for row in side.layers.values()
        for rule in row.all_approval_rules
    ]
    tiers = {tier for rule in rules for tier in rule.model_risk_tiers}
    for present in _subsets(tiers):
        ours, theirs = new.for_model_tiers(present), old.for_model_tiers(present)
        lists = [
            row.for_change_kind(kind).approvals
            for row in theirs.layers.values()
            for kind in ChangeKind
        ]
        conditions = {rule.when.terms for rows in lists for rule in rows if rule.when}
        coverages = {terms for terms in map(_get_coverage, lists) if terms is not None}
        if len(tiers) + len(conditions) + len(coverages) > MAX_VARIABLES or not all(
            _implies(*pair)
            for case in product(_subsets(conditions), _subsets(coverages))
            for pair in _pair_rules(ours, theirs, narrowed, _Case(*case))
        ):
            return False
    return True


def _summarize(policy: EffectivePolicy) -> dict[str, object]:
    return {
        name: (row.approvals, row.emergency.approvals, row.rollback, row.standard)
        for name, row in policy.layers.items()
    }


def _get_coverage(rules: Rules) -> Terms | None:
    """Return what the rules cover, or None for everything. Covering more can ask fewer people."""
    terms = frozenset(
        term for rule in rules if rule.when for term in rule.when.terms if term[0] != "gates"
    )
    falls_back = rules and all(rule.when and rule.is_fallback for rule in rules)
    return terms if falls_back and not terms >= _EVERY_KIND else None


def _pair_rules(
    new: EffectivePolicy, old: EffectivePolicy, narrowed: AbstractSet[str], case: _Case
) -> Iterator[tuple[Rules, Rules]]:
    """Yield the new and the old approval rules for each path that a change can take."""
    promotion = ChangeKind.PROMOTION
    for kind in (ChangeKind.ROLLBACK, ChangeKind.EMERGENCY):
        yield case.get_rules(new, kind), case.get_rules(old, kind)
        # A change that may not use an approval-free path follows the ordinary rules.
        ours, theirs = (
            case.get_rules(side, promotion if has_approval_free_path(side, kind) else kind)
            for side in (new, old)
        )
        yield ours, theirs
    immediate = [name for name, layer in new.layers.items() if layer.immediate_rollback]
    for exempt in filter(None, _subsets(immediate)):
        yield case.get_remaining_rules(new, exempt), case.get_remaining_rules(old, exempt)
    for exempt in _subsets([name for name, layer in new.layers.items() if layer.standard]):
        yield (
            case.get_rules(new, promotion, exempt),
            case.get_rules(old, promotion, exempt & narrowed),
        )


def _implies(new: Rules, old: Rules) -> bool:
    """Return whether each old approval can be matched with a new one from the same or fewer approvers."""
    seats = [rule for rule in new for _ in range(rule.required)]

    def find_seats(rule: ApprovalRule) -> frozenset[int]:
        return frozenset(
            index
            for index, seat in enumerate(seats)
            if all(
                set(getattr(seat, name)) <= set(getattr(rule, name))
                for name in ("roles", "teams", "users")
            )
        )

    rules = [QuorumRule(str(i), rule.required, find_seats(rule)) for i, rule in enumerate(old)]
    return solve_quorum(rules, set(range(len(seats)))).met


def _subsets[T](names: Collection[T]) -> Iterator[set[T]]:
    for size in range(len(names) + 1):
        yield from map(set, combinations(names, size))
