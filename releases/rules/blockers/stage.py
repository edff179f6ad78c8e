"""The list of the rules that block a change request."""

from collections.abc import Sequence
from dataclasses import replace

from releases.context.change import ChangeContext
from releases.policy.review import ReviewProgress
from releases.reasons import Actor, Reason
from releases.rules.blockers.automatic_models import check_production_floor, check_signatures
from releases.rules.blockers.composed_releases import check_composed_release
from releases.rules.blockers.content import (
    check_end_of_life,
    check_quarantines,
    check_registry_records,
    check_retirement,
    check_unreviewed_downgrades,
)
from releases.rules.blockers.policy import (
    check_awaited_import,
    check_import,
    check_policy,
    check_protection,
)
from releases.rules.blockers.rollbacks import check_rollback
from releases.rules.blockers.target import check_dry_run, check_target
from releases.rules.gates.gate_finding import GateFinding


def find_blockers(
    context: ChangeContext, gates: Sequence[GateFinding], review: ReviewProgress
) -> tuple[Reason, ...]:
    """Return every blocker. The order affects only how they are shown."""
    blockers = (
        *check_quarantines(context),
        *check_policy(context, gates, review),
        *check_protection(context),
        *check_registry_records(context),
        *check_end_of_life(context),
        *check_rollback(context),
        *(list(check_composed_release(context)) or check_unreviewed_downgrades(context, review)),
        *check_retirement(context),
        *check_production_floor(context),
        *check_signatures(context),
        *check_import(context, review),
        *check_awaited_import(context),
        *check_target(context),
        *check_dry_run(context),
        *(_get_gate_blocker(context, finding) for finding in gates if not finding.is_passing),
    )
    return tuple(_redirect(context, blocker, Actor.AUTHOR) for blocker in blockers)


def _get_gate_blocker(context: ChangeContext, finding: GateFinding) -> Reason:
    if finding.item is not None and finding.item.artifact_version in context.models.versions:
        return _redirect(context, finding.blocker, Actor.MODEL_OWNER)
    return finding.blocker


def _redirect(context: ChangeContext, blocker: Reason, actor: Actor) -> Reason:
    """A request that Gatehouse submitted has no requester who could act."""
    if blocker.who == Actor.REQUESTER and context.models.is_unattended:
        return replace(blocker, actor=actor)
    return blocker
