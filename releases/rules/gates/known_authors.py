"""The built-in gate for unknown authors."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Final

from releases.contents.authorship import ReleaseAuthors
from releases.context.change import ChangeContext
from releases.gates import GateOutcome
from releases.models import Statement
from releases.policy.document import Policy, UnknownAuthorsAction
from releases.reasons import Blocker
from releases.rules.gates.gate_finding import KNOWN_AUTHORS_GATE, GateFinding
from releases.states import GateVerdict

_VOUCH_HINT: Final = "The person or job that produced the version can vouch for it."


def check_known_authors(context: ChangeContext, policy: Policy) -> GateFinding:
    """Return the result before exemptions. ``resolve_unknown_authors`` completes it."""
    authors = _get_authors(context)
    outcome = _get_outcome(policy, authors, has_writers=bool(context.people.provider.writers))
    finding = GateFinding(KNOWN_AUTHORS_GATE, None, outcome, None, code=Blocker.UNKNOWN_AUTHOR)
    return finding.with_params(has_agent_commits=True) if authors.agent_commits else finding


def resolve_unknown_authors(
    context: ChangeContext, policy: Policy, findings: Sequence[GateFinding]
) -> tuple[list[GateFinding], bool]:
    """Return the findings, and whether an unknown author makes the change need two people."""
    authors, approved = _get_authors(context), context.approved_statement
    [finding] = (row for row in findings if row.gate == KNOWN_AUTHORS_GATE)
    outcome, needs_two_people = finding.outcome, False
    if context.restored and not finding.is_passing:
        outcome = GateOutcome.not_applicable("This content ran in this environment before.")
    elif not finding.is_passing and policy.unknown_authors is UnknownAuthorsAction.SECOND_APPROVER:
        message = _describe_unknown(authors, needs_two_people=True)
        outcome, needs_two_people = GateOutcome(GateVerdict.WARN, message), True
    if context.people.author_gaps and not _was_approved_without_voucher(context):
        needs_two_people = policy.unknown_authors is not UnknownAuthorsAction.ALLOW
        outcome = _add_gaps(context, outcome, needs_two_people=needs_two_people)
    elif outcome.outcome == GateVerdict.PASS and _has_verdict(approved, GateVerdict.WARN):
        # The verdict is part of the statement, and good news must not invalidate an approval.
        message = f"An author was unknown at the first approval. {outcome.message}"
        outcome = GateOutcome(GateVerdict.WARN, message)
    resolved = _suggest_voucher(context, finding._replace(outcome=outcome))
    return [resolved if row is finding else row for row in findings], needs_two_people


def _was_approved_without_voucher(context: ChangeContext) -> bool:
    """A missing voucher always warns, so a pass was approved before an upgrade or the protection."""
    is_only_gap = len(context.people.author_gaps) == len(context.models.unvouched)
    return is_only_gap and _has_verdict(context.approved_statement, GateVerdict.PASS)


def _suggest_voucher(context: ChangeContext, finding: GateFinding) -> GateFinding:
    if not context.models.unvouched:
        return finding
    outcome = replace(finding.outcome, satisfied_by=_VOUCH_HINT)
    return finding._replace(outcome=outcome).with_params(unvouched=context.models.unvouched[0].pk)


def _get_authors(context: ChangeContext) -> ReleaseAuthors:
    authors = context.people.listed_authors
    return authors if context.people.legacy_approvers is None else authors.as_legacy()


def _add_gaps(
    context: ChangeContext, outcome: GateOutcome, *, needs_two_people: bool
) -> GateOutcome:
    """No account can be linked to such an author, so it never blocks. Earlier approvals stay valid."""
    if outcome.outcome not in {GateVerdict.PASS, GateVerdict.WARN}:
        return outcome
    is_approved = _has_verdict(context.approved_statement, outcome.outcome)
    return GateOutcome(
        outcome.outcome if is_approved else GateVerdict.WARN,
        _describe_unknown(context.people.authors, needs_two_people=needs_two_people),
    )


def _describe_unknown(authors: ReleaseAuthors, *, needs_two_people: bool) -> str:
    effect = (
        "Two people must review the change"
        if needs_two_people
        else "The policy allows unknown authors"
    )
    return f"Some authors are unknown: {_list_unknown(authors)}. {effect}."


def _get_outcome(policy: Policy, authors: ReleaseAuthors, *, has_writers: bool) -> GateOutcome:
    if not (authors.unknown or authors.known or has_writers):
        return GateOutcome.not_applicable("This change adds no commit by a person.")
    if not authors.unknown:
        since = " since the repository's starting commit" if authors.has_former_authors else ""
        return GateOutcome(GateVerdict.PASS, f"Every commit author{since} has a Gatehouse account.")
    if policy.unknown_authors is UnknownAuthorsAction.ALLOW:
        return GateOutcome(GateVerdict.WARN, _describe_unknown(authors, needs_two_people=False))
    return GateOutcome(
        GateVerdict.FAIL,
        f"Separation of duties cannot be enforced while an author is unknown: {_list_unknown(authors)}.",
        "Add the person who directed the agent as an author on the version's page."
        if len(authors.agent_commits) == len(authors.unknown)
        else "Add the missing authors on the version's page, and add their email addresses or "
        "usernames to their accounts. Add a bot's address to a service account.",
    )


def _list_unknown(authors: ReleaseAuthors) -> str:
    more = len(authors.unknown[5:])
    return "; ".join(authors.unknown[:5]) + (f"; and {more} more" if more else "")


def _has_verdict(statement: Statement | None, verdict: GateVerdict) -> bool:
    return statement is not None and any(
        (gate["gate"], gate["outcome"]) == (KNOWN_AUTHORS_GATE, verdict)
        for gate in statement.document["gates"]
    )
