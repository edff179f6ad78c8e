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

type ApprovalSlot = tuple[str, int]


@dataclass(frozen=True, slots=True)
class QuorumRule[ApproverId: (int, str)]:
    """`required` different users out of `eligible` must approve.

    `count_once` are pairs of users of whom only one counts, across all rules.
    """

    name: str
    required: int
    eligible: frozenset[ApproverId]
    count_once: frozenset[tuple[ApproverId, ApproverId]] = frozenset()
    title: str = ""

    def __post_init__(self) -> None:
        if self.required < 1:
            raise ValueError(f"Rule {self.name} must require at least one approver.")


@dataclass(frozen=True, slots=True)
class RuleProgress[ApproverId: (int, str)]:
    """The progress of one rule; `signed_by` are the approvers assigned to it, sorted."""

    name: str
    required: int
    given: int
    missing: int
    signed_by: tuple[ApproverId, ...]


@dataclass(frozen=True, slots=True)
class Quorum[ApproverId: (int, str)]:
    """The progress of all `rules`, in input order; `assignment` maps each counted approver to a rule."""

    met: bool
    rules: tuple[RuleProgress[ApproverId], ...]
    assignment: Mapping[ApproverId, str]


@dataclass(frozen=True, slots=True)
class QuorumFeasibility:
    """Whether any group of users could meet all rules.

    If not, `rules` together need `needed` different users, and only `available` are eligible.
    """

    possible: bool
    rules: tuple[str, ...] = ()
    needed: int = 0
    available: int = 0
    message: str = ""

    def __bool__(self) -> bool:
        return self.possible


def solve_quorum[ApproverId: (int, str)](
    rules: Sequence[QuorumRule[ApproverId]], approvers: AbstractSet[ApproverId]
) -> Quorum[ApproverId]:
    """Assign each approver to at most one rule, so that as many approvals as possible count.

    The result is independent of order. Raises ValueError if two rules share a name.
    """
    seated = _assign_seats(rules, approvers)
    progress = tuple(_get_progress(rule, seated) for rule in rules)
    assignment = {person: rule for person, (rule, _) in sorted(seated.items())}
    return Quorum(all(not rule.missing for rule in progress), progress, assignment)


def check_quorum_feasibility[ApproverId: (int, str)](
    rules: Sequence[QuorumRule[ApproverId]],
) -> QuorumFeasibility:
    """Check Hall's condition: whether some group of eligible users can meet all rules.

    A rule without eligible users can never be met.
    """
    all_eligible = _all_eligible(rules)
    seated = _match(rules, all_eligible)
    for rule in _scarce_first(rules):
        empty = _first_empty_seat(rule, seated)
        if empty is not None:
            return _build_shortfall(_tight_rules(rules, seated, empty))
    if _pairs(rules) and (available := len(_assign_seats(rules, all_eligible))) < len(seated):
        return QuorumFeasibility(
            possible=False,
            rules=tuple(rule.name for rule in rules),
            needed=len(seated),
            available=available,
            message=(
                f"The approval rules need {len(seated)} independent approvers, but the eligible "
                f"users count as {available}: a user and their delegate count once."
            ),
        )
    return QuorumFeasibility(possible=True)


def find_needed_approvers[ApproverId: (int, str)](
    rules: Sequence[QuorumRule[ApproverId]], approvers: AbstractSet[ApproverId]
) -> frozenset[ApproverId]:
    """Return the users whose approval, added now, would count toward the quorum."""
    approved = frozenset(approvers)
    seated = _assign_seats(rules, approved)
    open_rules = [rule for rule in rules if _get_progress(rule, seated).missing]

    def helps(person: ApproverId) -> bool:
        if len(_assign_seats(rules, approved | {person})) > len(seated):
            return True
        # Taking a partner's place helps too, if it fills a rule that the partner cannot fill.
        partners = get_delegation_partners(person, rules) & approved
        return bool(partners) and any(
            person in rule.eligible and not partners & rule.eligible for rule in open_rules
        )

    return frozenset(filter(helps, _all_eligible(rules) - approved))


def get_delegation_partners[ApproverId: (int, str)](
    person: ApproverId, rules: Iterable[QuorumRule[ApproverId]]
) -> set[ApproverId]:
    """Return the people with whom this person counts once."""
    return {other for pair in _pairs(rules) if person in pair for other in pair} - {person}


def _pairs[ApproverId: (int, str)](
    rules: Iterable[QuorumRule[ApproverId]],
) -> list[tuple[ApproverId, ApproverId]]:
    return sorted({pair for rule in rules for pair in rule.count_once})


def _all_eligible[ApproverId: (int, str)](
    rules: Iterable[QuorumRule[ApproverId]],
) -> frozenset[ApproverId]:
    empty: frozenset[ApproverId] = frozenset()
    return empty.union(*(rule.eligible for rule in rules))


def _scarce_first[ApproverId: (int, str)](
    rules: Sequence[QuorumRule[ApproverId]],
) -> list[QuorumRule[ApproverId]]:
    if len({rule.name for rule in rules}) != len(rules):
        raise ValueError("Two approval rules have the same name.")
    return sorted(rules, key=lambda rule: (len(rule.eligible), rule.name))


def _assign_seats[ApproverId: (int, str)](
    rules: Sequence[QuorumRule[ApproverId]], approvers: AbstractSet[ApproverId]
) -> dict[ApproverId, ApprovalSlot]:
    """Return the largest matching without a pair that counts once (branch and bound)."""
    pairs = _pairs(rules)
    best: dict[ApproverId, ApprovalSlot] = {}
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


def _match[ApproverId: (int, str)](
    rules: Sequence[QuorumRule[ApproverId]], approvers: AbstractSet[ApproverId]
) -> dict[ApproverId, ApprovalSlot]:
    ordered = _scarce_first(rules)
    candidates = {rule.name: sorted(rule.eligible & approvers) for rule in ordered}
    seated: dict[ApproverId, ApprovalSlot] = {}
    for rule in ordered:
        for number in range(rule.required):
            if not _fill_seat((rule.name, number), candidates, seated):
                break
    return seated


def _fill_seat[ApproverId: (int, str)](
    seat: ApprovalSlot,
    candidates: Mapping[str, Sequence[ApproverId]],
    seated: dict[ApproverId, ApprovalSlot],
) -> bool:
    """Fill `seat`, moving approvers along the shortest augmenting path if necessary."""
    moved_from: dict[ApproverId, ApprovalSlot] = {}
    waiting = deque([seat])
    while waiting:
        current = waiting.popleft()
        for person in candidates[current[0]]:
            if person in moved_from:
                continue
            moved_from[person] = current
            if person not in seated:
                _shift_along_path(person, seat, moved_from, seated)
                return True
            waiting.append(seated[person])
    return False


def _shift_along_path[ApproverId: (int, str)](
    person: ApproverId,
    seat: ApprovalSlot,
    moved_from: Mapping[ApproverId, ApprovalSlot],
    seated: dict[ApproverId, ApprovalSlot],
) -> None:
    occupants = {occupied: occupant for occupant, occupied in seated.items()}
    while True:
        target = moved_from[person]
        seated[person] = target
        if target == seat:
            return
        person = occupants[target]


def _get_progress[ApproverId: (int, str)](
    rule: QuorumRule[ApproverId], seated: Mapping[ApproverId, ApprovalSlot]
) -> RuleProgress[ApproverId]:
    signed_by = tuple(
        sorted(occupant for occupant, (name, _) in seated.items() if name == rule.name)
    )
    given = len(signed_by)
    return RuleProgress(rule.name, rule.required, given, rule.required - given, signed_by)


def _first_empty_seat[ApproverId: (int, str)](
    rule: QuorumRule[ApproverId], seated: Mapping[ApproverId, ApprovalSlot]
) -> ApprovalSlot | None:
    taken = set(seated.values())
    return next((seat for n in range(rule.required) if (seat := (rule.name, n)) not in taken), None)


def _tight_rules[ApproverId: (int, str)](
    rules: Sequence[QuorumRule[ApproverId]],
    seated: Mapping[ApproverId, ApprovalSlot],
    empty: ApprovalSlot,
) -> list[QuorumRule[ApproverId]]:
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


def _build_shortfall[ApproverId: (int, str)](
    tight: Sequence[QuorumRule[ApproverId]],
) -> QuorumFeasibility:
    needed = sum(rule.required for rule in tight)
    available = len(_all_eligible(tight))
    titles = [f"“{rule.title}”" if rule.title else rule.name for rule in tight]
    if len(set(titles)) < len(titles):
        titles = [rule.name for rule in tight]
    return QuorumFeasibility(
        possible=False,
        rules=tuple(rule.name for rule in tight),
        needed=needed,
        available=available,
        message=_describe_shortfall(titles, needed, available),
    )


def _describe_shortfall(names: Sequence[str], needed: int, available: int) -> str:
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
