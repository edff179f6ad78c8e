"""The approvals that a change request still lacks, and who cannot give them."""

from collections.abc import Iterator
from collections.abc import Set as AbstractSet
from dataclasses import replace
from typing import Final

from catalog.access.involvement import InvolvementDetail
from releases.approvals.eligibility import EligibleApprovers
from releases.policy.review import ReviewProgress
from releases.reasons import ApprovalNeed, Ineligibility, Reason
from releases.reasons.reason import CODES

COUNTED_ONCE: Final = InvolvementDetail(
    "would count as the same person as a user who has already approved, because of a delegation",
    Ineligibility.COUNTED_ONCE,
)


def get_exclusions(
    approvers: EligibleApprovers, review: ReviewProgress, acceptors: AbstractSet[int]
) -> dict[int, str]:
    """Return user ID → why they cannot approve, as a phrase that completes "you …".

    Args:
        acceptors: those who can accept a risk, as an approver's delegate can.
    """
    sole_authors = review.get_sole_authors() - review.reviewers - acceptors
    return {
        **{pk: approvers.contributions[pk] for pk in sole_authors},
        **dict.fromkeys(review.get_counted_once() - acceptors, COUNTED_ONCE),
        **approvers.excluded,
    }


def find_missing_approvals(
    approvers: EligibleApprovers, review: ReviewProgress
) -> Iterator[Reason]:
    """Yield each unmet rule, with the people who are asked for it."""
    needed = review.get_needed_people()
    for rule, progress in zip(review.rules, review.quorum.rules, strict=True):
        if progress.missing:
            given, required = review.counts[rule.name]
            template = "{title}: {given} of {required} approvals."
            if review.lacks_second_person:
                template += " An author is unknown, so two people must review."
            elif review.accepts_substitutes(rule):
                template += " Its members wrote this part, so one more person must approve."
            elif required > rule.required:
                template += " Authors cannot be the only approvers of their own work."
            yield ApprovalNeed.MISSING_APPROVALS(
                template,
                needs_two_people=review.needs_two_people,
                rule=rule.name,
                title=rule.title or rule.name,
                given=given,
                required=required,
            ).with_users(approvers.get_names(needed & review.get_candidates(rule)))


def suggest_other_requester(
    review: ReviewProgress, absent: AbstractSet[int] = frozenset(), *, is_import: bool = False
) -> str:
    """Return advice if a rule that cannot be met has a member who can only endorse."""
    short = review.check_feasibility(absent).rules
    if not any(rule.eligible & review.endorsers for rule in review.rules if rule.name in short):
        return ""
    alternatives = (replace(review, endorsers=frozenset({pk})) for pk in review.endorsers)
    if not all(row.check_feasibility(absent) for row in alternatives):
        return (
            "Or withdraw it, and let CI or someone whose approval is not needed register, "
            "release and request it."
        )
    if is_import:
        return "Or withdraw it, and let the person who first imported these versions import them here too."
    return "Or withdraw it, and let one person or CI register, release and request it."


def find_ineligible_users(
    approvers: EligibleApprovers, review: ReviewProgress, acceptors: AbstractSet[int]
) -> Iterator[Reason]:
    """Yield the users whom a rule includes, but who cannot approve."""
    members = {pk for rule in review.rules for pk in approvers.holders[rule.name]}
    for pk, why in sorted(get_exclusions(approvers, review, acceptors).items()):
        if pk in members and isinstance(why, InvolvementDetail):
            code = CODES[why.code]
            reason = code("{users} cannot approve. {cause}", cause=code.meaning)
            yield reason.with_users(approvers.get_names([pk]))
