"""What people should know before they sign, although it holds nothing up: sentences for pages and the API."""

from collections.abc import Iterator
from dataclasses import replace
from datetime import datetime, timedelta
from typing import Final

from releases.dry_run import DryRunResult
from releases.evaluation import Evaluation
from releases.models import UnderWay
from releases.present import Present
from releases.quorum import could_ever_be_met
from releases.step import Step

TOLD_BEFORE: Final = timedelta(days=3)
"""How early one reads of a freeze that is to come."""
LOOK_AHEAD = timedelta(days=14)
"""So early it is said that nobody will be left to sign."""


def notices_of(evaluation: Evaluation, expires_at: datetime | None) -> list[str]:
    """Return them, what weighs most first.

    Args:
        expires_at: when the request itself runs out.
    """
    return [
        *_waived(evaluation),
        *_standard(evaluation),
        *_nobody_left(evaluation),
        *_undone(evaluation),
        *_taken_back(evaluation),
        *_was_barred(evaluation),
        *_untried(evaluation),
        *_runs_out(evaluation, expires_at),
        *_signatures_run_out(evaluation),
        *_freezes_to_come(evaluation),
    ]


def _waived(evaluation: Evaluation) -> Iterator[str]:
    """What is accepted although a gate is against it: whoever signs accepts it too."""
    begins = evaluation.start.next_opening
    for finding in evaluation.gates:
        if finding.waiver is not None:
            about = f" for {finding.item.artifact_version}" if finding.item else ""
            ends = finding.waiver.expires_at
            early = ", and closes again before this may begin" if begins and ends <= begins else ""
            yield (
                f"The gate {finding.gate}{about} is waived until {ends:%Y-%m-%d %H:%M} UTC{early}. "
                f"It says: {finding.outcome.sentence}"
            )


def _freezes_to_come(evaluation: Evaluation) -> Iterator[str]:
    """What will hold it soon, and what becomes of it if it has begun by then."""
    soon = evaluation.at + TOLD_BEFORE
    for freeze, span in evaluation.start.calendar.coming(evaluation.at, soon)[:1]:
        result = "what ran before is put back"
        if freeze.under_way == UnderWay.FINISH:
            result = "it is finished"
        yield (
            f"The freeze {freeze.name} begins on {span.starts:%Y-%m-%d %H:%M} UTC. If this has not begun by "
            f"then, it waits; if it has, {result}."
        )


def _standard(evaluation: Evaluation) -> Iterator[str]:
    """Why people are asked although the policy has changes that approve themselves."""
    if evaluation.standard is not None and evaluation.standard.against:
        yield f"This is no standard change. {' '.join(evaluation.standard.against)}"


def _nobody_left(evaluation: Evaluation) -> Iterator[str]:
    """Too few people to sign from some day on, said while they are still there."""
    policy, approvers = evaluation.policy, evaluation.approvers
    if policy is None or approvers is None or evaluation.quorum.met:
        return
    signed = {each.person_id for each in evaluation.approvals}
    spans = [span for away in approvers.away.values() for span in away]
    soon = evaluation.at + LOOK_AHEAD
    for moment in sorted({max(begins, evaluation.at) for begins, _ in spans if begins < soon}):
        gone = {person for person in approvers.away if approvers.away_until(person, moment)}
        rules = [
            replace(rule, eligible=rule.eligible - (gone - signed))
            for rule in approvers.quorum_rules(policy.approvals)
        ]
        left = could_ever_be_met(rules)
        if not left:
            if moment == evaluation.at:
                when, what = "now", "Whoever gives roles can name a deputy."
            else:
                when, what = (
                    f"from {moment:%Y-%m-%d %H:%M} UTC on",
                    "Sign before, or name a deputy.",
                )
            yield f"Too many people are away {when}. {left.sentence} {what}"
            return


def _undone(evaluation: Evaluation) -> Iterator[str]:
    """Newer things that it would replace, and later ones: a fix of an older line."""
    undone = [(step, each) for step in evaluation.steps for each in step.undone]
    back = [_named(step, each) for step, each in undone if step.goes_back_from(each)]
    late = [_named(step, each) for step, each in undone if not step.goes_back_from(each)]
    if back:
        yield f"This goes back to what is older: {', '.join(back)}."
    if late:
        yield (
            f"What runs there was built later, and what it mends may be missing here: {', '.join(late)}."
        )


def _named(step: Step, present: Present) -> str:
    doubt = "" if present.is_certain else " (it is not certain that it runs)"
    return f"{present.version}{doubt} → {step.to.version}"


def _taken_back(evaluation: Evaluation) -> Iterator[str]:
    """What the portal will do without being asked."""
    if evaluation.policy is not None and evaluation.policy.takes_back_by_itself:
        yield (
            "If this arrives on a cluster and fails its verification, what ran before is put back, and the "
            "portal asks for a rollback that keeps it there."
        )


def _was_barred(evaluation: Evaluation) -> Iterator[str]:
    for each in evaluation.bars:
        if lifted := each.bar.lifted_at:
            yield (
                f"{each.what} was barred on {each.bar.barred_at:%Y-%m-%d}, and the bar was lifted on "
                f"{lifted:%Y-%m-%d}. Its page says why."
            )


def _untried(evaluation: Evaluation) -> Iterator[str]:
    """A change that does not wait for a target that cannot be asked goes on without its answer."""
    dry_run = evaluation.dry_run
    if dry_run is not None and dry_run.result == DryRunResult.NO_ANSWER:
        yield dry_run.obstacle


def _runs_out(evaluation: Evaluation, expires_at: datetime | None) -> Iterator[str]:
    begins = evaluation.start.next_opening
    if begins is not None and expires_at is not None and begins >= expires_at:
        yield (
            f"This runs out on {expires_at:%Y-%m-%d %H:%M} UTC, before it may begin. It has to be asked for "
            "again then, or let through."
        )


def _signatures_run_out(evaluation: Evaluation) -> Iterator[str]:
    """Signatures count for some time only, and the start may lie behind it."""
    policy, begins = evaluation.policy, evaluation.start.next_opening
    if begins is None or policy is None or not policy.approvals or not policy.approval_ttl_hours:
        return
    enough_from = begins - timedelta(hours=policy.approval_ttl_hours)
    if evaluation.at > enough_from and all(
        each.given_at > enough_from for each in evaluation.approvals
    ):
        return
    yield (
        f"A signature counts for {policy.approval_ttl_hours} hours, and this begins on "
        f"{begins:%Y-%m-%d %H:%M} UTC at the earliest: one that was given before "
        f"{enough_from:%Y-%m-%d %H:%M} UTC has to be given again."
    )
