"""A policy that is being written: what it asks for so far, in sentences, and who could sign that today."""

import copy
import json
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Any, Final

from django.utils import timezone

from catalog.errors import InvalidInput
from catalog.models import Environment
from catalog.zones import in_words
from releases.eligibility import Approvers, holders_at
from releases.gates import Gate
from releases.policy_document import ApprovalRule, Policy
from releases.policy_document.in_words import (
    gates_in_words,
    lifetimes_in_words,
    requires_in_words,
    who_signs,
)
from releases.quorum import Rule, could_ever_be_met

_LISTS: Final = frozenset({"gates", "approvals"})
"""Members that are lists themselves; the others hold their rules in ``approvals``."""
_BEFORE: Final = "Verified elsewhere before"

SIGNED: Final = {
    "approvals": "every change",
    "emergency": "emergency changes instead",
    "rollback": "the way back instead",
}
"""Where rules of approval stand in a document, and what they are asked for."""

_QUESTIONS: Final = ("compare", "licenses", "fairness", "reproducibility")
"""What a gate may ask instead of an expression."""


@dataclass(frozen=True)
class Signers:
    """An approval rule, and who could sign for it today.

    Attributes:
        key: by which it is taken out.
        signed: what it is asked for.
        sentence: what it becomes.
        people: their names; who is away comes last, with the time.
    """

    key: str
    title: str
    signed: str
    sentence: str
    people: Sequence[str]


def asked_in(document: Any, policy: Policy | None = None) -> dict[str, dict[str, str]]:
    """Return what has to hold, by the name under which it can be taken out.

    Args:
        document: as it is written now, whether it is right or not.
        policy: the same, where nothing is wrong with it; only then there are sentences.
    """
    if not isinstance(document, dict):
        return {}
    said = [" ".join(each.sentences) for each in gates_in_words(policy)] if policy else []
    found = {
        f"gates:{place}": {
            "title": _title_of(each),
            "rule": rule_of(each),
            "sentence": said[place] if said else "",
            "ci_toggle": _ci_toggle(policy.gates[place]) if policy else "",
        }
        for place, each in enumerate(_rules_at(document, "gates"))
        if isinstance(each, dict)
    }
    if before := document.get("requires"):
        found["requires"] = {
            "title": _BEFORE,
            "rule": json.dumps(before, ensure_ascii=False),
            "sentence": " ".join(requires_in_words(policy)) if policy else "",
        }
    return found


def signers_in(policy: Policy, environment: Environment | None) -> tuple[list[Signers], list[str]]:
    """Return the approval rules with who could sign for them there today, and where people are too few."""
    now = timezone.now()
    signers, short = [], []
    for kind, rules in _rules_of(policy):
        there = holders_at(environment, rules) if environment and rules else None
        signers += [
            Signers(
                key=f"{kind}:{place}",
                title=rule.title or rule.name,
                signed=SIGNED[kind],
                sentence=who_signs(rule),
                people=_names(there, rule.name, now) if there else (),
            )
            for place, rule in enumerate(rules)
        ]
        if there and (said := could_ever_be_met(_present(there, rules, now)).sentence):
            short.append(said)
    return signers, short


def _present(there: Approvers, rules: Sequence[ApprovalRule], now: datetime) -> list[Rule[int]]:
    """Return the rules with those who are not away."""
    away = {person for person in there.away if there.away_until(person, now)}
    return [replace(rule, eligible=rule.eligible - away) for rule in there.quorum_rules(rules)]


def times_in(policy: Policy) -> list[str]:
    """Return how long things last, in sentences."""
    hours = policy.emergency.review_within_hours
    return [*lifetimes_in_words(policy), f"An emergency change is reviewed within {hours} h."]


def without(document: Any, asked: str) -> tuple[Any, str]:
    """Return the document without one of the things that it asks for, and what that was.

    Raises:
        InvalidInput: it does not ask for that, or nobody would be asked any more.
    """
    left = copy.deepcopy(document) if isinstance(document, dict) else {}
    if asked == "requires" and left.pop("requires", None):
        return left, _BEFORE
    member, _, place = asked.partition(":")
    rules = _rules_at(left, member)
    if place not in map(str, range(len(rules))):
        raise InvalidInput("The document does not ask for that.")
    gone = rules.pop(int(place))
    if not rules and member not in _LISTS:
        # An empty list would mean that nobody is asked. Without it the rules of every change hold.
        del left[member]["approvals"]
        if member == "rollback" and left.pop(member):
            raise InvalidInput("Then nobody would be asked. If you mean that, write it below.")
    return left, _title_of(gone)


def toggle_require_ci(document: Any, key: str) -> tuple[Any, str]:
    """Return the document with ``require_ci`` of one gate switched, and a message that says so.

    Raises:
        InvalidInput: the document has no such gate.
    """
    changed = copy.deepcopy(document) if isinstance(document, dict) else {}
    gates = {f"gates:{index}": gate for index, gate in enumerate(_rules_at(changed, "gates"))}
    gate = gates.get(key)
    if not isinstance(gate, dict):
        raise InvalidInput("The document has no such gate.")
    if gate.pop("require_ci", False):
        return changed, f"{_title_of(gate)}: manual evidence is accepted."
    gate["require_ci"] = True
    return changed, f"{_title_of(gate)}: evidence must come from CI."


def _ci_toggle(gate: Gate) -> str:
    """Return the label of the button that switches ``require_ci``; empty if the gate reads no reports."""
    if not gate.reads_reports:
        return ""
    return "Accept manual evidence" if gate.require_ci else "Require evidence from CI"


def rule_of(gate: Mapping[str, Any]) -> str:
    """Return what decides in a gate, as it will stand in the document."""
    if "expression" in gate:
        return str(gate["expression"])
    asked = {name: gate[name] for name in _QUESTIONS if name in gate}
    return json.dumps(asked, ensure_ascii=False)


def _rules_at(document: Mapping[str, Any], member: str) -> list[Any]:
    """Return the gates, or the approval rules of some kind of change; the very list, to be changed."""
    found = document.get(member)
    if member not in _LISTS and isinstance(found, dict):
        found = found.get("approvals")
    return found if isinstance(found, list) else []


def _title_of(rule: Any) -> str:
    return str(rule.get("title") or rule.get("name")) if isinstance(rule, dict) else str(rule)


def _rules_of(policy: Policy) -> Iterator[tuple[str, Sequence[ApprovalRule]]]:
    """Yield the approval rules by what they are asked for."""
    yield "approvals", policy.approvals
    yield "emergency", policy.emergency.approvals or ()
    yield "rollback", policy.rollback or ()


def _names(there: Approvers, rule: str, now: datetime) -> list[str]:
    found = [(there.away_until(each, now), there.people[each]) for each in there.holders[rule]]
    return [
        f"{person.display_name} (away until {in_words(until)})" if until else person.display_name
        for until, person in sorted(found, key=lambda each: (bool(each[0]), each[1].display_name))
    ]
