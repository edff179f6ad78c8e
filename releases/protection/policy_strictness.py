"""Decide whether replacing an environment's effective policy can only tighten it.

The comparison is conservative: a difference that is not known to tighten counts as weakening. That includes
fields that are added to the policy format later.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import fields
from datetime import timedelta
from fnmatch import fnmatchcase
from glob import has_magic
from typing import Any, Final

from releases.calendar.start_times import DEFAULT_CHANGE_REQUEST_TTL
from releases.gates.checks import MetricThreshold
from releases.gates.gate import Gate
from releases.gates.limits import list_limits
from releases.models import ChangeKind
from releases.policy.baselines.effective import EffectivePolicy
from releases.policy.document import SemverBump, UnknownAuthorsAction
from releases.policy.document.combine import combine_policies
from releases.policy.document.document import Policy, PromotionRequirement
from releases.protection.approval_strictness import keeps_approvals
from releases.rules.approvals.approval_free import has_approval_free_path

StrictnessComparator = Callable[[Any, Any], bool]

_DEFAULT_TTL_HOURS: Final = DEFAULT_CHANGE_REQUEST_TTL // timedelta(hours=1)


def is_at_least_as_strict(new: EffectivePolicy, old: EffectivePolicy) -> bool:
    """Return whether every change that ``old`` blocks is certain to be blocked by ``new``."""
    if new.own is None or old.own is None:  # without a policy of its own, everything is blocked
        return new.own is None
    if not _keeps_recovery_rules(new, old):
        return False
    merged = [combine_policies(list(policy.layers.values())) for policy in (new, old)]
    has_exemptions = any(has_approval_free_path(new, kind) for kind in ChangeKind)
    if has_exemptions and _reads_more_reports(merged[0].gates, merged[1].gates):
        return False
    narrowed = {
        name
        for name, layer in old.layers.items()
        if layer.standard
        and (ours := name in new.layers and new.layers[name].standard)
        and _compare(ours, layer.standard, _STANDARD_FIELDS)
    }
    return _compare(merged[0], merged[1], _POLICY_FIELDS) and keeps_approvals(new, old, narrowed)


def _keeps_recovery_rules(new: EffectivePolicy, old: EffectivePolicy) -> bool:
    """Each exemption affects only its own document, so the layers are compared one by one.

    A new baseline exempts only from its own rules, unless it takes the place of another's.
    """
    only_adds_layers = all(new.layers.get(name) == layer for name, layer in old.layers.items())
    return only_adds_layers or not any(
        _exempts_more(layer, old.layers.get(name, Policy((), ())))
        for name, layer in new.layers.items()
    )


def _exempts_more(new: Policy, old: Policy) -> bool:
    if new.emergency.skip_prerequisites and not old.emergency.skip_prerequisites:
        return True
    ours, theirs = new.immediate_rollback, old.immediate_rollback
    if ours is None:
        return False
    return theirs is None or not _compare(
        ours, theirs, {"roles": _narrower, "within_hours": _smaller}
    )


def _compare(new: Any, old: Any, comparators: Mapping[str, StrictnessComparator]) -> bool:
    """Compare two dataclasses. A field without a comparator must be equal."""
    values = [(f.name, getattr(new, f.name), getattr(old, f.name)) for f in fields(old)]
    return all(
        ours == theirs or (name in comparators and comparators[name](ours, theirs))
        for name, ours, theirs in values
    )


def _nested(comparators: Mapping[str, StrictnessComparator]) -> StrictnessComparator:
    return lambda new, old: _compare(new, old, comparators)


def _ignored(_new: Any, _old: Any) -> bool:
    return True


def _smaller(new: int | None, old: int | None) -> bool:
    return new is not None and (old is None or new <= old)


def _larger(new: int | None, old: int | None) -> bool:
    return new is not None and (old is None or new >= old)


def _turned_on(new: object, _old: object) -> bool:
    return bool(new)


def _blocks(new: str, _old: str) -> bool:
    return new == "block"


def _narrower(new: Sequence[str], old: Sequence[str]) -> bool:
    """Compare selections in which an empty list selects everything."""
    return not old or (bool(new) and set(new) <= set(old))


def _wider(new: Sequence[str], old: Sequence[str]) -> bool:
    return _narrower(old, new)


def _wider_globs(new: Sequence[str], old: Sequence[str]) -> bool:
    """A plain name may be replaced by a pattern that matches it."""
    rest = [
        name for name in old if has_magic(name) or not any(fnmatchcase(name, glob) for glob in new)
    ]
    return "*" in new or _wider(new, rest) or bool(old and not rest)


def _smaller_jump(new: SemverBump | None, old: SemverBump | None) -> bool:
    order = [SemverBump.PATCH, SemverBump.MINOR, SemverBump.MAJOR, None]
    return order.index(new) <= order.index(old)


def _keeps_gates(new: Sequence[Gate], old: Sequence[Gate]) -> bool:
    """Gates are matched by name, because waivers are."""
    by_name = {gate.name: gate for gate in new}
    return all(
        gate.name in by_name and _compare(by_name[gate.name], gate, _GATE_FIELDS) for gate in old
    )


def _reads_more_reports(new: Sequence[Gate], old: Sequence[Gate]) -> bool:
    """A serious finding ends approval-free paths only while no gate limits it, and a gate may be lenient."""
    for gate in (row for row in new if row.evidence):
        readers = [
            other
            for other in old
            if (other.evidence, other.per_release) == (gate.evidence, gate.per_release)
            and _GATE_FIELDS["applies_to"](other.applies_to, gate.applies_to)
        ]
        if not readers or list_limits(gate).difference(*map(list_limits, readers)):
            return True
    return False


def _keeps_prerequisites(
    new: Sequence[PromotionRequirement], old: Sequence[PromotionRequirement]
) -> bool:
    ours, theirs = (
        {row.gate_name(name): row.soak_hours or 0 for row in rows for name in row.verified_in}
        for rows in (new, old)
    )
    return all(name in ours and ours[name] >= hours for name, hours in theirs.items())


def _keeps_thresholds(new: Sequence[MetricThreshold], old: Sequence[MetricThreshold]) -> bool:
    def keeps(ours: MetricThreshold, theirs: MetricThreshold) -> bool:
        limit = _larger if theirs.greater_is_better else _smaller
        return _compare(
            ours,
            theirs,
            {"threshold": limit, "min_absolute_change": _larger, "min_relative_change": _larger},
        )

    return all(any(keeps(ours, theirs) for ours in new) for theirs in old)


_COMPARISON_FIELDS: Final[Mapping[str, StrictnessComparator]] = {
    "metrics": _keeps_thresholds,
    "no_champion": _blocks,
    "spares_deployed": lambda new, _old: not new,
}
_GATE_FIELDS: Final[Mapping[str, StrictnessComparator]] = {
    "title": _ignored,
    "satisfied_by": _ignored,
    "applies_to": _nested({"kinds": _wider, "artifacts": _wider_globs, "model_risk_tiers": _wider}),
    "on_fail": _blocks,
    "on_inconclusive": _blocks,
    "max_age_hours": _smaller,
    "require_ci": _turned_on,
    "compare": lambda new, old: bool(new and old) and _compare(new, old, _COMPARISON_FIELDS),
    "bot_paths": lambda new, old: new <= old,
}
_STANDARD_FIELDS: Final[Mapping[str, StrictnessComparator]] = {
    "risk_tiers": _narrower,
    "touches": _nested({"kinds": _narrower, "artifacts": _narrower}),
    "checked_by": lambda new, old: set(new) >= set(old),
    "max_artifacts": _smaller,
    "largest_jump": _smaller_jump,
}
# `keeps_approvals` covers the approval rules.
_POLICY_FIELDS: Final[Mapping[str, StrictnessComparator]] = {
    "gates": _keeps_gates,
    "approvals": _ignored,
    "rollback": _ignored,
    "emergency": _nested(
        {"approvals": _ignored, "review_within_hours": _smaller, "needs_incident": _turned_on}
    ),
    "baseline_requires": _keeps_prerequisites,
    "unknown_authors": lambda new, old: UnknownAuthorsAction.strictest({new, old}) is new,
    "cross_review": lambda new, _old: not new,
    "reauthentication": lambda new, old: old is None or new == "passkey",
    "approval_ttl_hours": _smaller,
    "request_ttl_hours": lambda new, old: (
        (new or _DEFAULT_TTL_HOURS) <= (old or _DEFAULT_TTL_HOURS)
    ),
    "missed_start_hours": _smaller,
    "newer_supersedes": _turned_on,
}
