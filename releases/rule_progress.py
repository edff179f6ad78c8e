"""The progress of the approval rules, serialized for the API and pages."""

from typing import Any, Final

from catalog.models import User
from releases.evaluation import Evaluation
from releases.quorum import partners_of, who_could_help

ALREADY_REPRESENTED: Final = (
    "share one approval with a user who has already approved, because of a delegation"
)


def already_represented(evaluation: Evaluation) -> set[int]:
    """Return the people whose approval would add nothing to that of their delegate or principal."""
    approvers, policy = evaluation.approvers, evaluation.policy
    if policy is None or approvers is None or not approvers.count_once:
        return set()
    rules = approvers.quorum_rules(policy.approvals)
    approved = {approval.person_id for approval in evaluation.approvals}
    partners = {partner for person in approved for partner in partners_of(person, rules)}
    return partners - approved - who_could_help(rules, approved)


def rules_as_read(evaluation: Evaluation) -> list[dict[str, Any]]:
    """Return ``[{name, title, required, given, missing, eligible, signed_by, excluded}]``.

    ``eligible`` are the users who can still approve. ``excluded`` are those who match the rule but
    may not approve this change, with the reason.
    """
    if evaluation.policy is None or evaluation.approvers is None:
        return []
    titles = {rule.name: rule.title or rule.name for rule in evaluation.policy.approvals}
    approver_ids = {approval.person_id for approval in evaluation.approvals}
    people = evaluation.approvers.people
    excluded = {
        **dict.fromkeys(already_represented(evaluation), ALREADY_REPRESENTED),
        **evaluation.approvers.excluded,
    }
    rules = []
    for progress in evaluation.quorum.rules:
        holders = sorted(
            evaluation.approvers.holders[progress.name], key=lambda pk: people[pk].display_name
        )
        rules.append(
            {
                "name": progress.name,
                "title": titles[progress.name],
                "required": progress.required,
                "given": progress.given,
                "missing": progress.missing,
                "eligible": [
                    {**_person(people[pk]), **_away(evaluation, pk)}
                    for pk in holders
                    if pk not in excluded and pk not in approver_ids
                ],
                "signed_by": [_person(people[pk]) for pk in progress.signed_by],
                "excluded": [
                    {**_person(people[pk]), "why": excluded[pk]} for pk in holders if pk in excluded
                ],
            }
        )
    return rules


def _away(evaluation: Evaluation, person: int) -> dict[str, str]:
    until = evaluation.approvers and evaluation.approvers.away_until(person, evaluation.at)
    return {"away_until": until.isoformat()} if until else {}


def _person(user: User) -> dict[str, str]:
    return {"username": user.username, "name": user.display_name}
