"""Roll an environment back to a state that ran there. The current policy applies."""

from collections.abc import Collection, Sequence
from typing import Final

from catalog.errors import AlreadyExists, DomainError, InvalidInput, InvalidState
from catalog.models import Artifact, Environment, User
from catalog.permissions import Permission, require_permission
from releases.actions.submit import submit
from releases.errors import Quarantined
from releases.history import DeploymentHistory
from releases.history.restorations import may_have_diverged
from releases.history.rollback_planner import find_next_to_undo, plan_rollback
from releases.history.rollback_plans import RollbackPlan, is_state_quarantined
from releases.history.timeline import State
from releases.models import ChangeKind, ChangeRequest, Pin, Release
from releases.reasons import Risk
from releases.reasons.reason import list_finding_ids
from releases.rules.risks.classification import EXPECTED_IN_ROLLBACK
from releases.simulation.dry_run import simulate_rollback

SHOWN_WITH_PLAN: Final = (*EXPECTED_IN_ROLLBACK, Risk.GUARDED_PATHS, Risk.ROLLED_BACK_STATE)
"""The risks that the dialog's description of a plan includes."""


def get_active_pin(environment: Environment) -> Pin | None:
    """Return the environment's active rollback pin, if any."""
    pins = Pin.objects.active().filter(environment=environment)
    return pins.select_related("change_request__release").first()


def plan_redeployment(environment: Environment, artifacts: Collection[str]) -> RollbackPlan:
    """Return the plan that deploys these artifacts' approved versions again.

    Raises:
        InvalidState: none of the artifacts is deployed.
    """
    history = DeploymentHistory.load(environment.pk)
    named = [pk for pk, item in history.current_items.items() if item.artifact in artifacts]
    plan = plan_rollback(history, redeploy=named)
    if plan is None:
        names = ", ".join(sorted(artifacts))
        raise InvalidState(
            f"Cannot roll back {names} because {environment} has no earlier verified version."
        )
    return plan


def plan_named_rollback(history: DeploymentHistory, name: str) -> RollbackPlan:
    """Return the plan for the state after a request such as ``CR-12``, or the newest with a release.

    Raises:
        InvalidInput: the environment never had that state.
        InvalidState: all of its artifacts were retired.
        Quarantined: it has quarantined content.
    """
    name, states = name.strip(), list(reversed(history.states.values()))
    named = [state for state in states if state.after.label == name.upper()]
    named = named or _find_states_with_release(history, name)
    if not named:
        recent = ", ".join(f"{row.after.label} ({row.after.release_name})" for row in states[:5])
        raise InvalidInput.for_field(
            "to",
            f"{name!r:.80} is not a release or change request that was deployed here successfully. "
            f"The latest are: {recent or 'none'}.",
        )
    state = _choose_state(history, named)
    plan = plan_rollback(history, to=state)
    if plan is None:
        raise InvalidState(
            f"All artifacts of {name} were retired. To bring them back, submit a promotion or an "
            "emergency change."
        )
    if plan.is_quarantined or is_state_quarantined(history, state):
        raise Quarantined(
            f"The state after {state.after.label} ({state.after.release_name}) has quarantined "
            "content. Choose another state."
        )
    return plan


def _choose_state(history: DeploymentHistory, named: Sequence[State]) -> State:
    """Prefer a good state. After a change of only the values, the release's name means the one before."""
    good, current = [state for state in named if state.is_good()], history.current
    if current and current.after.kind != ChangeKind.ROLLBACK and not history.has_open_attempts:
        good.sort(key=lambda state: state.identity == current.identity)
    return (good or named)[0]


def _find_states_with_release(history: DeploymentHistory, name: str) -> list[State]:
    """Return them newest first. Other artifacts keep the versions that last ran with the release.

    If the release still runs, return only the states after its own deployments.
    """
    own, later = list[State](), list[State]()
    for state in history.states.values():
        if name in {state.after.release_name, state.after.base_name}:
            own.append(state)
        elif own and _still_runs(own[-1], state) and not is_state_quarantined(history, state):
            later.append(state)
    if (
        own
        and history.current
        and _still_runs(own[-1], history.current)
        and not history.has_open_attempts
    ):
        later = []
    return sorted([*own, *later], key=lambda state: state.after.state_id, reverse=True)


def _still_runs(origin: State, state: State) -> bool:
    """Return whether the state has every version from the deployment that left ``origin``."""
    artifact_ids = origin.sources.keys() & origin.after.items
    return {state.sources.get(pk) for pk in artifact_ids} == {origin.after}


def roll_back(
    environment: Environment,
    *,
    reason: str,
    to: str = "",
    release: Release | None = None,
    artifact: str = "",
    shown: str = "",
    risks: Collection[str] | None = None,
    by: User,
) -> ChangeRequest:
    """Submit a rollback request, by default for the last good state.

    Args:
        to: the state to restore; see ``plan_named_rollback``.
        release: restore only this release.
        artifact: undo only the latest change of the artifact with this name.
        shown: the key of the plan that the user confirmed, if any.
        risks: the IDs of the serious findings that the user was shown, if any.

    Raises:
        NotPermitted: without ``submit_change``.
        InvalidState: the environment has no earlier good state, or the plan has changed.
        AlreadyExists: the last deployment was a rollback to ``to``.
        DomainError: that state cannot be restored, or ``submit`` rejects the request.
    """
    require_permission(Permission.SUBMIT_CHANGE, by, environment)
    if release:
        return submit(release, environment, kind=ChangeKind.ROLLBACK, reason=reason, by=by)
    history = DeploymentHistory.load(environment.pk)
    if artifact:
        plan = _plan_for_artifact(history, environment, artifact)
    else:
        plan = plan_named_rollback(history, to) if to else plan_rollback(history)
    if plan is None:
        raise InvalidState(
            f"Cannot roll back {environment} because it has no earlier verified release of what "
            "the last change deployed. Quarantined content and deleted models do not count. To "
            "restore another state, choose it in the dialog or with gatehouse rollback --to."
        )
    if shown and shown != plan.key:
        raise InvalidState("The versions to restore have changed. Select Roll back to review them.")
    if to:
        _check_not_restored(plan)
    return submit_plan(plan, environment, reason=reason, risks=risks, by=by)


def submit_plan(
    plan: RollbackPlan,
    environment: Environment,
    *,
    reason: str,
    risks: Collection[str] | None,
    by: User,
) -> ChangeRequest:
    """See ``roll_back``."""
    findings = None if risks is None else _check_risks_were_shown(plan, environment, risks, by=by)
    return submit(
        plan, environment, kind=ChangeKind.ROLLBACK, reason=reason, shown_findings=findings, by=by
    )


def find_repeated_rollback(error: DomainError) -> ChangeRequest | None:
    """Return the rollback because of which a submission was refused as a duplicate, if any."""
    number = error.extra.get("change_request")
    if not (isinstance(error, AlreadyExists) and isinstance(number, int)):
        return None
    return ChangeRequest.objects.filter(pk=number, kind=ChangeKind.ROLLBACK).first()


def _check_risks_were_shown(
    plan: RollbackPlan, environment: Environment, shown: Collection[str], *, by: User
) -> list[str]:
    """Return the IDs of the findings that the user saw. An approver, if there is one, sees the others."""
    evaluation = simulate_rollback(plan, environment, by=by)
    risks = evaluation.requirement.risks.introduced
    ids = set(list_finding_ids(risks))
    seen = ids & {*shown, *list_finding_ids(row for row in risks if row.code in SHOWN_WITH_PLAN)}
    policy = evaluation.context.effective.policy
    if seen != ids and policy and policy.approvals and not evaluation.review.rules:
        raise InvalidInput.for_field(
            "risks", "The rollback has a new serious risk. Review it, and select Roll back again."
        )
    return sorted(seen)


def _check_not_restored(plan: RollbackPlan) -> None:
    """Point a pipeline's rerun to the rollback that has restored the named state."""
    history, last = plan.history, plan.state.after
    if plan.state is not history.current or last.kind != ChangeKind.ROLLBACK:
        return
    if not may_have_diverged(history):
        raise AlreadyExists(
            f"{last.label} already restored this state.", extra={"change_request": last.number}
        )


def _plan_for_artifact(
    history: DeploymentHistory, environment: Environment, name: str
) -> RollbackPlan | None:
    artifact = Artifact.objects.filter(project=environment.project_id).named(name).first()
    if artifact is None:
        raise InvalidState(f"Cannot roll back {name!r}: the project has no such artifact.")
    change = find_next_to_undo(history, artifact.pk)
    return plan_rollback(history, only=change) if change else None
