"""The progress of the approval rules, serialized for the API and pages."""

from collections.abc import Mapping, Sequence
from typing import Any

from releases.approvals.members import Approver
from releases.evaluation.result import ChangeRequestEvaluation
from releases.policy.quorum import QuorumRule
from releases.policy.review import ReviewProgress
from releases.rules.approvals.explanations import get_exclusions


def serialize_rule_progress(evaluation: ChangeRequestEvaluation) -> list[dict[str, Any]]:
    """Return ``[{name, title, required, given, missing, eligible, signed_by, excluded}]``.

    ``eligible`` are the users who can still approve. ``excluded`` are those who match the rule but
    may not approve this change, with the reason. ``RuleSerializer`` describes the optional keys.
    """
    if evaluation.policy is None or evaluation.approvers is None:
        return []
    titles = {rule.name: rule.title or rule.name for rule in evaluation.policy.approvals}
    reasons = {
        row.name: {"reason": row.reason.message}
        for row in evaluation.policy.approvals
        if row.reason
    }
    approver_ids = {approval.person_id for approval in evaluation.approvals}
    people = evaluation.approvers.people
    excluded = get_exclusions(
        evaluation.approvers, evaluation.review, evaluation.unaccepted.needed_people
    )
    rules, unreviewed = [], evaluation.review.get_unreviewed_authors()
    for rule, progress in zip(evaluation.review.rules, evaluation.quorum.rules, strict=True):
        holders = sorted(
            evaluation.approvers.holders[rule.name] - _get_unneeded_substitutes(evaluation, rule),
            key=lambda pk: people[pk].display_name,
        )
        rules.append(
            {
                "name": progress.name,
                "title": titles[progress.name],
                **reasons.get(progress.name, {}),
                "required": progress.required,
                "given": progress.given,
                "missing": progress.missing,
                "eligible": [
                    {**_serialize_user(people[pk]), **_serialize_absence(evaluation, pk)}
                    for pk in holders
                    if pk not in excluded and pk not in approver_ids
                ],
                "signed_by": [_serialize_user(people[pk]) for pk in progress.signed_by],
                "excluded": [
                    {**_serialize_user(people[pk]), "why": excluded[pk]}
                    for pk in holders
                    if pk in excluded
                ],
                **_serialize_second_person(
                    evaluation,
                    rule,
                    people,
                    holders,
                    unreviewed.get(progress.name, ()) if progress.missing else (),
                ),
            }
        )
    return rules


def _get_unneeded_substitutes(
    evaluation: ChangeRequestEvaluation, rule: QuorumRule[int]
) -> frozenset[int]:
    review = evaluation.review
    needed = review.get_needed_people() | evaluation.unaccepted.needed_people
    others = review.get_candidates(rule) - rule.eligible
    return others - needed - review.reviewers - review.endorsers


def _serialize_second_person(
    evaluation: ChangeRequestEvaluation,
    rule: QuorumRule[int],
    people: Mapping[int, Approver],
    holders: Sequence[int],
    unreviewed: Sequence[int],
) -> dict[str, Any]:
    review = evaluation.review
    if not review.may_need_extra_reviewers:
        return {}
    waiting = [] if review.quorum.met else [pk for pk in holders if pk not in review.reviewers]
    endorsers = review.get_useful_endorsers().intersection(waiting)
    endorsers |= review.endorsers & evaluation.unaccepted.needed_people
    endorsed = review.get_endorsements()[rule.name]
    groups = {
        "unreviewed_authors": [
            pk for pk in unreviewed if pk in people and _may_review(review, rule, pk)
        ],
        "can_confirm": [pk for pk in holders if pk in endorsers],
        "confirmed_by": [pk for pk in holders if pk in endorsed],
        "can_complete": [pk for pk in waiting if review.with_reviewers({pk}).quorum.met],
    }
    return {
        "reviews_given": review.counts[rule.name][0],
        "reviews_required": review.counts[rule.name][1],
        "needs_two_people": review.needs_two_people,
        "accepts_any_approver": review.accepts_substitutes(rule),
        **{name: [_serialize_user(people[pk]) for pk in ids] for name, ids in groups.items()},
    }


def _may_review(review: ReviewProgress, rule: QuorumRule[int], author: int) -> bool:
    """Return whether the author or one of their delegates is a candidate for the rule."""
    return not review.authors[author].isdisjoint(review.get_candidates(rule))


def _serialize_absence(evaluation: ChangeRequestEvaluation, person: int) -> dict[str, str]:
    until = evaluation.approvers and evaluation.approvers.away_until(person, evaluation.at)
    return {"away_until": until.isoformat()} if until else {}


def _serialize_user(user: Approver) -> dict[str, str]:
    return {"username": user.username, "name": user.display_name}
