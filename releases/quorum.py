"""Assign approvers to approval rules by bipartite matching.

A user who is eligible for two rules counts for at most one. The assignment is recomputed over all
approvers each time, so the order of approvals does not matter and an early approval cannot make a
request impossible to approve (docs/adr/0004).

A rule that needs two users has two seats. Seats are filled along augmenting paths, rules with the
fewest eligible users first. Seats form a transversal matroid, so a filled seat stays filled when
more users approve: `given` never decreases.

A user and their delegate count once. Both may approve; the best matching that seats at most one of
them decides.
"""

from collections import deque
from collections.abc import Iterable, Mapping, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import dataclass
from typing import Generic, TypeAlias, TypeVar

Person = TypeVar("Person", int, str)
Seat: TypeAlias = tuple[str, int]


@dataclass(frozen=True, slots=True)
class Rule(Generic[Person]):
    """`required` different users out of `eligible` must approve.

    `count_once` are pairs of users of whom only one counts, across all rules.
    """

    name: str
    required: int
    eligible: frozenset[Person]
    count_once: frozenset[tuple[Person, Person]] = frozenset()

    def __post_init__(self) -> None:
        if self.required < 1:
            raise ValueError(f"Rule {self.name} must require at least one approver.")


@dataclass(frozen=True, slots=True)
class RuleStanding(Generic[Person]):
    """The progress of one rule; `signed_by` are the approvers assigned to it, sorted."""

    name: str
    required: int
    given: int
    missing: int
    signed_by: tuple[Person, ...]


@dataclass(frozen=True, slots=True)
class Quorum(Generic[Person]):
    """The progress of all `rules`, in input order; `assignment` maps each counted approver to a rule."""

    met: bool
    rules: tuple[RuleStanding[Person], ...]
    assignment: Mapping[Person, str]


@dataclass(frozen=True, slots=True)
class Possibility:
    """Whether any group of users could meet all rules.

    If not, `rules` together need `needed` different users, and only `available` are eligible.
    """

    possible: bool
    rules: tuple[str, ...] = ()
    needed: int = 0
    available: int = 0
    sentence: str = ""

    def __bool__(self) -> bool:
        return self.possible


def solve(rules: Sequence[Rule[Person]], approvers: AbstractSet[Person]) -> Quorum[Person]:
    """Assign each approver to at most one rule, so that as many approvals as possible count.

    The result is independent of order. Raises ValueError if two rules share a name.
    """
    seated = _seat(rules, approvers)
    progress = tuple(_standing(rule, seated) for rule in rules)
    assignment = {person: rule for person, (rule, _) in sorted(seated.items())}
    return Quorum(all(not rule.missing for rule in progress), progress, assignment)


def could_ever_be_met(rules: Sequence[Rule[Person]]) -> Possibility:
    """Check Hall's condition: whether some group of eligible users can meet all rules.

    A rule without eligible users can never be met.
    """
    all_eligible = _everybody(rules)
    seated = _match(rules, all_eligible)
    for rule in _scarce_first(rules):
        empty = _first_empty_seat(rule, seated)
        if empty is not None:
            return _shortfall(_tight_rules(rules, seated, empty))
    if _pairs(rules) and (available := len(_seat(rules, all_eligible))) < len(seated):
        return Possibility(
            possible=False,
            rules=tuple(rule.name for rule in rules),
            needed=len(seated),
            available=available,
            sentence=(
                f"The approval rules need {len(seated)} independent approvers, but the eligible "
                f"users count as {available}: a user and their delegate count once."
            ),
        )
    return Possibility(possible=True)


def who_could_help(
    rules: Sequence[Rule[Person]], approvers: AbstractSet[Person]
) -> frozenset[Person]:
    """Return the users whose approval, added now, would count toward the quorum."""
    approved = frozenset(approvers)
    seated = _seat(rules, approved)
    open_rules = [rule for rule in rules if _standing(rule, seated).missing]

    def helps(person: Person) -> bool:
        if len(_seat(rules, approved | {person})) > len(seated):
            return True
        # Taking a partner's place helps too, if it fills a rule that the partner cannot fill.
        partners = partners_of(person, rules) & approved
        return bool(partners) and any(
            person in rule.eligible and not partners & rule.eligible for rule in open_rules
        )

    return frozenset(filter(helps, _everybody(rules) - approved))


def partners_of(person: Person, rules: Iterable[Rule[Person]]) -> set[Person]:
    """Return the people with whom this person counts once."""
    return {other for pair in _pairs(rules) if person in pair for other in pair} - {person}


def _pairs(rules: Iterable[Rule[Person]]) -> list[tuple[Person, Person]]:
    return sorted({pair for rule in rules for pair in rule.count_once})


def _everybody(rules: Iterable[Rule[Person]]) -> frozenset[Person]:
    empty: frozenset[Person] = frozenset()
    return empty.union(*(rule.eligible for rule in rules))


def _scarce_first(rules: Sequence[Rule[Person]]) -> list[Rule[Person]]:
    if len({rule.name for rule in rules}) != len(rules):
        raise ValueError("Two approval rules have the same name.")
    return sorted(rules, key=lambda rule: (len(rule.eligible), rule.name))


def _seat(rules: Sequence[Rule[Person]], approvers: AbstractSet[Person]) -> dict[Person, Seat]:
    """Return the largest matching without a pair that counts once (branch and bound)."""
    pairs = _pairs(rules)
    best: dict[Person, Seat] = {}
    groups = [frozenset(approvers)]
    while groups:
        group = groups.pop()
        seated = _match(rules, group)
        if len(seated) <= len(best):
            continue
        pair = next((pair for pair in pairs if seated.keys() >= set(pair)), None)
        if pair is None:
            best = seated
        else:
            groups += [group - {person} for person in pair]
    return best


def _match(rules: Sequence[Rule[Person]], approvers: AbstractSet[Person]) -> dict[Person, Seat]:
    ordered = _scarce_first(rules)
    candidates = {rule.name: sorted(rule.eligible & approvers) for rule in ordered}
    seated: dict[Person, Seat] = {}
    for rule in ordered:
        for number in range(rule.required):
            if not _fill((rule.name, number), candidates, seated):
                break
    return seated


def _fill(
    seat: Seat, candidates: Mapping[str, Sequence[Person]], seated: dict[Person, Seat]
) -> bool:
    """Fill `seat`, moving approvers along the shortest augmenting path if necessary."""
    moved_from: dict[Person, Seat] = {}
    waiting = deque([seat])
    while waiting:
        current = waiting.popleft()
        for person in candidates[current[0]]:
            if person in moved_from:
                continue
            moved_from[person] = current
            if person not in seated:
                _move(person, seat, moved_from, seated)
                return True
            waiting.append(seated[person])
    return False


def _move(
    person: Person, seat: Seat, moved_from: Mapping[Person, Seat], seated: dict[Person, Seat]
) -> None:
    occupants = {occupied: occupant for occupant, occupied in seated.items()}
    while True:
        target = moved_from[person]
        seated[person] = target
        if target == seat:
            return
        person = occupants[target]


def _standing(rule: Rule[Person], seated: Mapping[Person, Seat]) -> RuleStanding[Person]:
    signed_by = tuple(
        sorted(occupant for occupant, (name, _) in seated.items() if name == rule.name)
    )
    given = len(signed_by)
    return RuleStanding(rule.name, rule.required, given, rule.required - given, signed_by)


def _first_empty_seat(rule: Rule[Person], seated: Mapping[Person, Seat]) -> Seat | None:
    taken = set(seated.values())
    return next((seat for n in range(rule.required) if (seat := (rule.name, n)) not in taken), None)


def _tight_rules(
    rules: Sequence[Rule[Person]],
    seated: Mapping[Person, Seat],
    empty: Seat,
) -> list[Rule[Person]]:
    """Follow alternating paths from an empty seat: the rules reached compete for too few people."""
    eligible = {rule.name: rule.eligible for rule in rules}
    reached = {empty[0]}
    waiting = [empty[0]]
    while waiting:
        for person in eligible[waiting.pop()]:
            rule_name = seated[person][0]
            if rule_name not in reached:
                reached.add(rule_name)
                waiting.append(rule_name)
    return [rule for rule in rules if rule.name in reached]


def _shortfall(tight: Sequence[Rule[Person]]) -> Possibility:
    needed = sum(rule.required for rule in tight)
    available = len(_everybody(tight))
    names = tuple(rule.name for rule in tight)
    return Possibility(
        possible=False,
        rules=names,
        needed=needed,
        available=available,
        sentence=_shortfall_sentence(names, needed, available),
    )


def _shortfall_sentence(names: Sequence[str], needed: int, available: int) -> str:
    eligibility = {0: "no user is eligible for", 1: "only one user is eligible for"}.get(
        available, f"only {available} users are eligible for"
    )
    if len(names) == 1:
        people = "one approver" if needed == 1 else f"{needed} approvers"
        return f"Rule {names[0]} needs {people}, but {eligibility} it."
    rule_names = f"{', '.join(names[:-1])} and {names[-1]}"
    return (
        f"Rules {rule_names} together need {needed} different approvers, but {eligibility} them. "
        "Each approver counts for one rule only."
    )
