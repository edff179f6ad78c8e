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
    return (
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
        *(_address(context, finding) for finding in gates if not finding.is_passing),
    )


def _address(context: ChangeContext, finding: GateFinding) -> Reason:
    """A model that Gatehouse requested has no requester who could act, so its owner does."""
    blocker, models = finding.blocker, context.models
    is_about_model = finding.item is not None and finding.item.artifact_version in models.versions
    if is_about_model and blocker.who == Actor.REQUESTER and models.is_unattended:
        return replace(blocker, actor=Actor.MODEL_OWNER)
    return blocker
