"""Check that an eligible person has accepted each serious risk that a change introduces (R12)."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace

from catalog.models import UserKind
from common.text_lists import join_first
from releases.approvals.accepted_risks import RiskAcceptance, get_acceptances
from releases.context.change import ChangeContext
from releases.models import Approval, ChangeKind
from releases.reasons import CODES, ApprovalNeed, Reason, Risk
from releases.reasons.findings import Coverage, RiskReviewer, get_ids
from releases.reasons.reason import list_finding_ids, list_findings
from releases.rules.approvals.counting import ApprovalCount
from releases.rules.risks.classification import needs_approver
from releases.rules.risks.stage import ChangeRisks


@dataclass(frozen=True)
class UnacceptedRisks:
    """What a request still waits for, once its approval rules are met.

    Attributes:
        risks: each with only the findings that lack an acceptance.
        needed_people: the users whose acceptance would count.
        sufficient_people: those whose acceptance is enough. An author cannot accept alone.
    """

    risks: Sequence[Reason] = ()
    needed_people: frozenset[int] = frozenset()
    sufficient_people: frozenset[int] = frozenset()


def find_unaccepted_risks(
    context: ChangeContext, risks: ChangeRisks, count: ApprovalCount
) -> UnacceptedRisks:
    """Until the rules are met, the remaining approvers see every risk."""
    request = context.change_request
    if not (request.is_before_deployment and count.review.rules and count.review.quorum.met):
        return UnacceptedRisks()
    acceptances = _get_acceptances(count.valid, risks.introduced)
    required = get_ids(list_findings(risks.introduced))
    if context.kind != ChangeKind.PROMOTION:  # recovery does not wait for what arrives later
        required &= {pk for rows in acceptances.values() for row in rows for pk in row["missed"]}
        # A bad release must not spread, whatever the kind of its request.
        spreading = (risk for risk in risks.introduced if risk.code == Risk.ROLLED_BACK_ELSEWHERE)
        required |= get_ids(list_findings(spreading))
    unaccepted, reviews = set[str](), []
    for people, ids in _group_by_acceptors(required, acceptances).items():
        if not (review := count.review.for_one_approval(people)).quorum.met:
            unaccepted |= ids
            reviews.append(review)
    needed = {pk for review in reviews for pk in review.get_needed_people()}
    needed -= count.former_approvers
    sufficient = (
        pk for pk in needed if all(row.with_reviewers({pk}).quorum.met for row in reviews)
    )
    return UnacceptedRisks(
        _narrow(risks.introduced, unaccepted), frozenset(needed), frozenset(sufficient)
    )


def _narrow(risks: Sequence[Reason], ids: set[str]) -> list[Reason]:
    narrowed = (risk.serious(row for row in risk.findings if row.id in ids) for risk in risks)
    return [risk for risk in narrowed if risk.findings]


def _get_acceptances(
    approvals: Sequence[Approval], risks: Sequence[Reason]
) -> dict[int, list[RiskAcceptance]]:
    known = list_findings(risks)
    return {row.person_id: get_acceptances(row, known) for row in approvals}


def _group_by_acceptors(
    ids: frozenset[str], acceptances: Mapping[int, Sequence[RiskAcceptance]]
) -> dict[frozenset[int], set[str]]:
    accepted = {person: _join_findings(rows) for person, rows in acceptances.items()}
    groups = defaultdict(set)
    for pk in ids:
        groups[frozenset(person for person in accepted if pk in accepted[person])].add(pk)
    return groups


def _join_findings(acceptances: Sequence[RiskAcceptance]) -> set[str]:
    return {pk for row in acceptances for pk in row["findings"]}


def explain_unaccepted_risks(unaccepted: UnacceptedRisks, count: ApprovalCount) -> Iterator[Reason]:
    """Name the new findings, because a long risk lists only its first ones."""
    if not (unaccepted.risks and count.approvers):
        return
    reason = ApprovalNeed.UNACCEPTED_RISK(
        "The approvals do not cover {count:plural a serious risk,these serious risks}: {findings}.",
        count=len(unaccepted.risks),
        findings=name_findings(unaccepted.risks),
        finding_ids=list_finding_ids(unaccepted.risks),
        given=0,
        required=1 if unaccepted.sufficient_people else 2,
        can_complete=sorted(unaccepted.sufficient_people),
    ).with_users(count.approvers.get_names(unaccepted.needed_people))
    if not unaccepted.needed_people:
        reason = reason.with_advice("Add an approver who is not involved in this change.")
    yield reason


def name_findings(risks: Sequence[Reason]) -> str:
    names = (row.label or _name_risk(risk) for risk in risks for row in risk.findings)
    return join_first(list(dict.fromkeys(names)), 10)


def _name_risk(risk: Reason) -> str:
    return CODES[risk.code].name.replace("_", " ").lower()


def add_reviewers(
    context: ChangeContext, risks: Sequence[Reason], count: ApprovalCount
) -> list[Reason]:
    """Return the risks, each with the people whose decisions cover it."""
    acceptances = _get_acceptances(count.valid, risks)
    return [
        replace(
            risk,
            reviewers=(*_find_requester(context, risk, count), *_find_reviewers(risk, acceptances)),
        )
        if risk.findings
        else risk
        for risk in risks
    ]


def _find_reviewers(
    risk: Reason, acceptances: Mapping[int, Sequence[RiskAcceptance]]
) -> Iterator[RiskReviewer]:
    ids = get_ids(risk.findings)
    for person, rows in acceptances.items():
        seen = _join_findings([row for row in rows if row["was_shown"]])
        if ids <= seen:
            yield RiskReviewer(person, Coverage.SEEN)
        elif ids <= _join_findings(rows):
            yield RiskReviewer(person, Coverage.COVERED)
        elif ids & seen:
            yield RiskReviewer(person, Coverage.PARTLY_SEEN)


def _find_requester(
    context: ChangeContext, risk: Reason, count: ApprovalCount
) -> Iterator[RiskReviewer]:
    """Without approvers, a request from the API covers the risks that were known when it was made."""
    request = context.change_request
    if needs_approver(risk, context.kind) or request.requested_by.kind == UserKind.SYSTEM:
        return
    was_known = all(row.since is None or row.since <= request.requested_at for row in risk.findings)
    if get_ids(risk.findings).issubset(request.shown_findings or ()):
        yield RiskReviewer(request.requested_by_id, Coverage.SEEN)
    elif was_known and not count.review.rules:
        yield RiskReviewer(request.requested_by_id, Coverage.COVERED)
