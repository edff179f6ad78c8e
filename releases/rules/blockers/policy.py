"""A missing policy, and a policy that the environment or its members cannot satisfy."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final

from django.urls import reverse

from releases.context.change import ChangeContext
from releases.policy.document import ApprovalRule
from releases.policy.quorum import QuorumFeasibility
from releases.policy.review import ReviewProgress
from releases.reasons import Blocker, Effect, Reason
from releases.rules.approvals.explanations import suggest_other_requester
from releases.rules.credentials import find_unconfirmed_credentials
from releases.rules.gates.gate_finding import GateFinding

_NAMED_USERS_HINT: Final = "For a rule without roles, add a user to the rule or to its team."
_RETIRED_TEAM_HINT: Final = (
    "Ask a policy editor to replace the retired team ({teams}), and activate the new version."
)
_FIRST_RELEASE_HINT: Final = (
    "A first release includes the whole history. If the service already runs, register a new version with "
    "--since and the tag or commit that runs today."
)


def check_policy(
    context: ChangeContext, gates: Sequence[GateFinding], review: ReviewProgress
) -> Iterator[Reason]:
    if context.effective.version is None:
        name = context.environment.name
        yield Blocker.NO_POLICY(
            "{environment} has no active policy.", environment=name
        ).with_advice()
    elif not (feasibility := review.check_feasibility()):
        yield _explain_too_few_approvers(context, review, feasibility)
        for cause in find_unconfirmed_credentials(context, gates):
            yield cause.with_effect(Effect.BLOCK)


def _explain_too_few_approvers(
    context: ChangeContext, review: ReviewProgress, feasibility: QuorumFeasibility
) -> Reason:
    short = [row for row in review.rules if len(row.eligible - review.endorsers) < row.required]
    rules = context.policy.approvals if context.policy else ()
    unmet = [rule for rule in rules if rule.name in feasibility.rules]
    if retired := context.people.find_retired_teams(unmet):
        advice = _RETIRED_TEAM_HINT.format(teams=", ".join(retired))
        url, label = reverse("releases:policies"), "View policies"
    else:
        advice = _suggest_more_approvers(context, review, unmet)
        url, label = reverse("catalog:project-members", args=[context.project.slug]), "View members"
    reason = Blocker.TOO_FEW_APPROVERS(
        "{problem}", problem=feasibility.message, rules=[row.title or row.name for row in short]
    ).with_advice(advice)
    if short[1:]:
        template = "{problem} These rules lack approvers: {rules}."
        reason = replace(reason, template=template, audit_text=reason.text)
    return reason.with_link(url, label)


def _suggest_more_approvers(
    context: ChangeContext, review: ReviewProgress, unmet: Sequence[ApprovalRule]
) -> str:
    has_whole_history = any(not step.present and step.to.starting_commit for step in context.steps)
    hints = [
        Blocker.TOO_FEW_APPROVERS.next_step,
        _NAMED_USERS_HINT if any(not rule.roles for rule in unmet) else "",
        suggest_other_requester(review, is_import=bool(context.change_request.imported)),
        _FIRST_RELEASE_HINT if has_whole_history else "",
    ]
    return " ".join(filter(None, hints))


def check_protection(context: ChangeContext) -> Iterator[Reason]:
    for name in () if context.environment.protected else context.effective.protection_required_by:
        yield Blocker.PROTECTION_REQUIRED(
            "The baseline {baseline} requires a protected environment, but {environment} is not protected.",
            baseline=name,
            environment=context.environment.name,
        ).with_advice()


def check_import(context: ChangeContext, review: ReviewProgress) -> Iterator[Reason]:
    """Block an import that would change a protected environment's bindings without a second person."""
    is_unreviewed = context.policy is not None and not review.rules
    if context.change_request.imported and context.environment.protected and is_unreviewed:
        yield Blocker.IMPORT_WITHOUT_APPROVER(
            "{environment} is protected, so an import needs an approval, but its policy has no approval "
            "rule.",
            environment=context.environment.name,
        ).with_advice("Activate a policy with one.")


def check_awaited_import(context: ChangeContext) -> Iterator[Reason]:
    """Deploying first would fail the import. A release with the import's chart has its own blocker."""
    if context.release.base_id is None and (awaited := context.past.awaited_import):
        yield Blocker.AWAITING_IMPORT(
            "The live state of {environment} is being imported in CR-{change_request}.",
            environment=context.environment.name,
            change_request=awaited.number,
        ).with_advice("Approve the import. This request then continues.")
