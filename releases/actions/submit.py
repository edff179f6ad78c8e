"""Submit a change request to deploy a release to an environment."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from typing import Any

from django.db import transaction
from django.db.models import Exists, Q, QuerySet
from django.utils import timezone

from audit.recording.record import record
from catalog.db.validation import check_fields
from catalog.errors import AlreadyExists, InvalidInput
from catalog.models import ArtifactKind, Environment, User, UserKind
from catalog.permissions import Permission, require_permission
from common.db.compiled_query import compiled_query
from common.governance import Safeguard, governed
from models_registry.models import ModelVersion
from models_registry.sync.metric_updates import schedule_metric_refresh
from releases.actions.composed_releases import compose_model_release, get_or_compose_rollback
from releases.audit_events import ReleaseEvent
from releases.calendar.start_times import get_request_expiry, resolve_start_time
from releases.changes.lock_waiters import mark_as_urgent
from releases.changes.locking import lock_change_request
from releases.clearance.queue_order import PIPELINE_EXECUTOR
from releases.contents.deploy_commit import choose_deploy_commit, get_deploy_commit
from releases.contents.not_applied import may_apply_more
from releases.contents.rebuilds import find_earlier_releases, get_release_origin
from releases.contents.values import changes_values, store_values
from releases.contents.values_history import clean_values_source
from releases.contents.version_changes import VersionChange
from releases.context.change import ChangeContext, load_release_items
from releases.evaluation.evaluator import evaluate
from releases.history import DeploymentHistory
from releases.history.model_additions import find_additions
from releases.history.promotions import load_version_changes
from releases.history.rollback_planner import plan_rollback
from releases.history.rollback_plans import RollbackPlan
from releases.models import (
    AutoPromotion,
    ChangeKind,
    ChangeRequest,
    HelmValues,
    Release,
    ReleaseItem,
)
from releases.models.environment_state import FAILED_OUTCOMES
from releases.policy.document import Policy
from releases.quarantine.lookup import (
    check_not_quarantined,
    load_release_versions,
    reject_quarantined,
)
from releases.rules.blockers.rollbacks import check_rollback
from releases.state_history.reader import find_last_success
from releases.states import (
    ACTIVE_STATES,
    REEVALUATED_STATES,
    ChangeRequestState,
    ChangeRequestTransition,
)
from releases.workflow.apply_evaluation import apply_evaluation
from releases.workflow.default_reason import build_default_reason
from releases.workflow.transitions import apply_transition


@governed(Safeguard.AUTHOR_RESPONSIBLE)
@transaction.atomic(durable=True)
def submit(
    release: Release | RollbackPlan,
    environment: Environment,
    *,
    when: str = "",
    takes_back: ChangeRequest | None = None,
    by: User,
    **fields: Any,
) -> ChangeRequest:
    """Create a change request and evaluate its gates immediately.

    Args:
        release: if it has only models, the request gets the deployed chart and images that they need.
        when: ``next_window`` to start when the next change window opens; excludes ``not_before``.
        takes_back: the failed change that this one rolls back; at most one rollback per change.
        fields: the requester's input: ``reason`` and the other ``ChangeRequest.REQUESTER_FIELDS``;
            also ``values``, as for ``open_change_request``.

    Raises:
        NotPermitted: ``by`` may not submit change requests for this environment.
        InvalidInput: another project's release, an empty reason, a time in the past, or an invalid kind.
        AlreadyExists: an open request for this release and environment exists, or the release is
            deployed with the given values.
        Quarantined: the release contains quarantined content.
    """
    return open_change_request(
        release, environment, when=when, takes_back=takes_back, by=by, **fields
    )


@governed(Safeguard.AUTHOR_RESPONSIBLE)
def open_change_request(  # noqa: PLR0913 -- the origins of a request
    release: Release | RollbackPlan,
    environment: Environment,
    *,
    when: str = "",
    takes_back: ChangeRequest | None = None,
    caused_by: Collection[int] = (),
    promotion: AutoPromotion | None = None,
    values: str | Mapping[str, Any] | None = None,
    values_source: Mapping[str, Any] | None = None,
    imported: dict[str, Any] | None = None,
    by: User,
    **fields: Any,
) -> ChangeRequest:
    """Do the work of ``submit`` inside the transaction of another action.

    Args:
        caused_by: see ``releases.actions.submit_automatically``.
        promotion: the automatic promotion to link, because the evaluation reads its initiator.
        values: the complete Helm values, as a mapping or YAML. If omitted, the deployed ones carry over.
        values_source: their commits; see ``releases.contents.values_history``.
        imported: the live state, for a request that approves it without deploying anything.
    """
    if fields.get("kind") in (ChangeKind.ROLLBACK, ChangeKind.EMERGENCY):
        mark_as_urgent()
    # Locking the environment serializes concurrent requests for the same release.
    [locked] = _lock_environment(environment.pk)
    require_permission(Permission.SUBMIT_CHANGE, by, locked)
    fields["not_before"] = resolve_start_time(locked, fields.get("not_before"), when)
    is_exact = fields.get("kind") == ChangeKind.ROLLBACK or imported is not None
    plan = _get_plan(release, locked) if fields.get("kind") == ChangeKind.ROLLBACK else None
    release, items = _resolve_release(
        plan or release, locked, is_exact=is_exact, has_values=values is not None
    )
    change_request = _build_change_request(release, locked, fields)
    change_request.imported = imported
    context = ChangeContext(change_request)
    context.items = items
    if "reason" not in fields:
        change_request.reason = build_default_reason(context)
    change_request.values_source = clean_values_source(
        values_source if values is not None else None, by=by
    )
    if change_request.kind == ChangeKind.ROLLBACK:
        values = _apply_plan(change_request, plan, values)
    if values is not None:
        change_request.helm_values = store_values(locked.pk, values)
    policy = context.active_policies.policy
    _validate_request(context, policy)
    _set_deploy_commit(context, plan, by=by)
    _supersede_blocked_promotion(change_request, by=by)
    _check_no_duplicate(change_request, takes_back)
    if values is not None and imported is None and change_request.kind != ChangeKind.ROLLBACK:
        _check_values_not_deployed(change_request)
    if not change_request.is_report_only:
        reject_quarantined(context.quarantines)
    change_request.takes_back = takes_back
    change_request.requested_by, change_request.caused_by = by, sorted(caused_by)
    change_request.confirmation_ids = sorted(set(by.confirmation_ids))
    change_request.state_since = timezone.now()
    change_request.expires_at = get_request_expiry(change_request.not_before, policy)
    # Recovery must not depend on the model registry.
    change_request.needs_current_metrics = change_request.kind == ChangeKind.PROMOTION
    change_request.save(force_insert=True)
    if promotion is not None:
        promotion.change_request = change_request
        promotion.save()
    origin: dict[str, Any] = {"promoted_from": promotion.source_id} if promotion else {}
    record(
        ReleaseEvent.SUBMITTED,
        subject=change_request,
        by=by,
        private={"reason": change_request.reason},
        after=str(ChangeRequestState.SUBMITTED),
        kind=change_request.kind,
        **({"incident": change_request.incident} if change_request.incident else {}),
        **origin,
        release=release.version,
        content_digest=release.content_digest,
        environment=locked.name,
    )
    _supersede_earlier_builds(change_request, by=by)
    context.at = timezone.now()
    apply_evaluation(change_request, by=by, why="it was submitted", evaluation=evaluate(context))
    _supersede_outdated_additions(change_request, by=by)
    _refresh_model_metrics(context.steps)
    return change_request


def _get_plan(content: Release | RollbackPlan, environment: Environment) -> RollbackPlan | None:
    """Return None for a release that never ran there. ``check_rollback`` explains that."""
    if isinstance(content, RollbackPlan):
        return replace(content, release_id=None) if _is_release_taken(content) else content
    if content.project_id != environment.project_id:
        return None
    return plan_rollback(DeploymentHistory.load(environment.pk), to=content)


def _is_release_taken(plan: RollbackPlan) -> bool:
    """A release has one active request, which may be the change of values that the rollback undoes."""
    if plan.release_id is None or plan.undoes is None:
        return False
    others = _load_active_requests(plan.release_id, plan.history.environment_id)
    return any(
        row.kind != ChangeKind.ROLLBACK and row.state != ChangeRequestState.BLOCKED
        for row in others
    )


def _resolve_release(
    release: Release | RollbackPlan, environment: Environment, *, is_exact: bool, has_values: bool
) -> tuple[Release, list[ReleaseItem]]:
    """Return the release to request and its items. Earlier additions give way to current ones."""
    if isinstance(release, RollbackPlan):
        release = get_or_compose_rollback(release, environment)
    if release.project_id != environment.project_id:
        raise InvalidInput.for_field("release", "The release belongs to another project.")
    if is_exact or release.restores_id:
        return release, load_release_items(release)
    if release.base_id:
        check_not_quarantined(release, load_release_versions(release.pk))
    base = release.base or release
    items = load_release_items(base)
    versions = [item.artifact_version for item in items]
    additions = find_additions(versions, environment, has_values=has_values)
    if not additions:
        return base, items
    if release == base and not has_values:
        _check_models_not_deployed(base, environment)
    composed = compose_model_release(base, versions, additions, environment)
    return composed, load_release_items(composed)


def _check_models_not_deployed(base: Release, environment: Environment) -> None:
    """Point a pipeline's rerun to the deployed request. Clients do not know the composed release."""
    deployed = ChangeRequest.objects.fully_deployed().filter(
        environment=environment, release__base=base, not_applied=[]
    )
    last = deployed.order_by("deployed_at").last()
    if last and not load_version_changes(base, environment):
        raise AlreadyExists(
            f"{last.label} already deployed release {base} to {environment.name}. To deploy it "
            f"again, submit release {last.release}.",
            extra={"change_request": last.number},
        )


def _supersede_outdated_additions(change_request: ChangeRequest, *, by: User) -> None:
    """Close the blocked requests for the same models that have another chart or other images."""
    base_id = change_request.release.base_id
    if base_id is None or change_request.kind == ChangeKind.ROLLBACK:
        return
    outdated = ChangeRequest.objects.filter(
        Q(release__base=base_id) | Q(release=base_id),
        environment=change_request.environment_id,
        state=ChangeRequestState.BLOCKED,
        kind=change_request.kind,
    ).exclude(pk=change_request.pk)
    _supersede(outdated, change_request.label, by=by)


def _supersede_earlier_builds(change_request: ChangeRequest, *, by: User) -> None:
    """Close the requests that CI's rebuild replaces. Rollbacks, trains and other values stay."""
    release = change_request.release.base or change_request.release
    if change_request.kind == ChangeKind.ROLLBACK or change_request.imported is not None:
        return
    earlier = find_earlier_releases(release)
    if not earlier or not get_release_origin(release).is_from_ci:
        return
    outdated = ChangeRequest.objects.filter(
        Q(release__in=earlier) | Q(release__base__in=earlier),
        Q(helm_values=None) | Q(helm_values=change_request.helm_values_id),
        environment=change_request.environment_id,
        state__in=REEVALUATED_STATES,
        kind__in=[ChangeKind.PROMOTION, change_request.kind],
        imported__isnull=True,
        train_member=None,
    )
    _supersede(outdated, change_request.label, by=by)


def _supersede(requests: QuerySet[ChangeRequest], by_request: str, *, by: User) -> None:
    locked = requests.select_for_update(of=("self",), no_key=True).order_by("pk")
    for number in locked.values_list("pk", flat=True):
        apply_transition(
            lock_change_request(number),
            ChangeRequestTransition.SUPERSEDE,
            ReleaseEvent.SUPERSEDED,
            by=by,
            by_request=by_request,
        )


def _refresh_model_metrics(steps: Sequence[VersionChange]) -> None:
    """Queue a read of the requested models and their champions."""
    versions = [
        version.pk
        for step in steps
        if step.to.artifact.kind == ArtifactKind.MODEL
        for version in (step.to, *(deployed.version for deployed in step.present))
    ]
    if versions:
        schedule_metric_refresh(ModelVersion.objects.filter(artifact_version__in=versions))


@compiled_query("project")
def _lock_environment(pk: int) -> QuerySet[Environment]:
    return Environment.objects.select_for_update(of=("self",), no_key=True).filter(pk=pk)


@compiled_query()
def _load_active_requests(release_id: int, environment_id: int) -> QuerySet[ChangeRequest]:
    return ChangeRequest.objects.filter(
        release=release_id, environment=environment_id, state__in=ACTIVE_STATES
    )


def _build_change_request(
    release: Release, environment: Environment, fields: dict[str, Any]
) -> ChangeRequest:
    unknown = fields.keys() - set(ChangeRequest.REQUESTER_FIELDS)
    if unknown:
        raise TypeError(f"Unknown change request fields: {', '.join(sorted(unknown))}.")
    return ChangeRequest(
        project=environment.project,
        environment=environment,
        release=release,
        **{
            name: value.strip() if isinstance(value, str) else value
            for name, value in fields.items()
        },
    )


def _apply_plan(
    rollback: ChangeRequest, plan: RollbackPlan | None, given_values: object
) -> Mapping[str, Any] | None:
    """Store what the rollback restores and undoes, and return its values."""
    if given_values is not None:
        raise InvalidInput.for_field(
            "values",
            "A rollback uses the values that the release ran with. To change values, submit a "
            "promotion or an emergency change.",
        )
    if plan is None:
        return None
    rollback.restores_id, rollback.undoes_id = plan.state.after.state_id, plan.undoes
    if plan.values is None:
        return None
    rows = HelmValues.objects.filter(environment=rollback.environment_id)
    return rows.get(digest=plan.values).content if plan.values else {}


def _validate_request(context: ChangeContext, policy: Policy | None) -> None:
    change_request, environment = context.change_request, context.environment
    check_fields(change_request, *ChangeRequest.REQUESTER_FIELDS)
    is_emergency = change_request.kind == ChangeKind.EMERGENCY
    if is_emergency and policy and policy.emergency.needs_incident and not change_request.incident:
        raise InvalidInput.for_field(
            "incident",
            f"The policy of {environment.name} requires an incident for emergency changes. Enter "
            "its ID or URL.",
        )
    if problems := [reason.text for reason in check_rollback(context)]:
        raise InvalidInput.for_field("release", " ".join(problems))


def _set_deploy_commit(context: ChangeContext, plan: RollbackPlan | None, *, by: User) -> None:
    request, target = context.change_request, context.target.description
    if request.commit and target["executor"] not in {PIPELINE_EXECUTOR, "manual"}:
        raise InvalidInput.for_field(
            "commit", f"No pipeline job deploys to {request.environment.name}. Omit the commit."
        )
    if plan and not request.commit and _runs_from_restored_commit(context, plan):
        request.commit = plan.commit
        return
    if request.imported or not (request.commit or "trigger" in target):
        return
    request.commit = choose_deploy_commit(request)
    can_name_it = (
        request.kind != ChangeKind.ROLLBACK
        and by.kind != UserKind.SYSTEM
        and not request.is_report_only
    )
    if can_name_it and not get_deploy_commit(request) and target["trigger"]["kind"] != "webhook":
        raise InvalidInput.for_field(
            "commit",
            "The release has no commit. Name the commit that the deployment job must check out "
            "(in the CLI, with --commit).",
        )


def _runs_from_restored_commit(context: ChangeContext, plan: RollbackPlan) -> bool:
    """Return whether the request has to name the commit of its state.

    The CI gate of a manual target cannot check out a commit, so its run stays on that of the release.
    """
    built = {version.commit for version in context.versions} - {""}
    executor = context.target.description["executor"]
    if not plan.commit or built == {plan.commit}:
        return False
    return bool(executor == PIPELINE_EXECUTOR or (executor == "manual" and not built))


def _supersede_blocked_promotion(rollback: ChangeRequest, *, by: User) -> None:
    """Rerunning an old pipeline opens a promotion, which must not stand in the way of a rollback."""
    if rollback.kind != ChangeKind.ROLLBACK:
        return
    blocked = ChangeRequest.objects.filter(
        release=rollback.release_id,
        environment=rollback.environment_id,
        kind=ChangeKind.PROMOTION,
        state=ChangeRequestState.BLOCKED,
    )
    _supersede(blocked, "a rollback to its release", by=by)


def _check_no_duplicate(change_request: ChangeRequest, takes_back: ChangeRequest | None) -> None:
    release, environment = change_request.release, change_request.environment
    other = next(iter(_load_active_requests(release.pk, environment.pk)), None) or (
        getattr(takes_back, "taken_back_by", None) if takes_back else None
    )
    if other is not None and _has_other_settings(change_request, other):
        # Without `change_request`, so that clients do not adopt the other request.
        raise AlreadyExists(
            f"{other.label} already requests release {release.version} for {environment.name} with "
            "other values or another commit. Withdraw it first, or wait until it has ended."
        )
    if other is not None:
        raise AlreadyExists(
            f"{other.label} already requests release {release.version} for {environment.name}. "
            "Use that request, or withdraw it first.",
            extra={"change_request": other.number},
        )


def _has_other_settings(request: ChangeRequest, other: ChangeRequest) -> bool:
    if request.kind != ChangeKind.ROLLBACK:
        return bool(request.helm_values_id) and other.helm_values_id != request.helm_values_id
    if not (request.undoes_id and other.restores_id):
        return False
    return (request.helm_values_id, request.commit) != (other.helm_values_id, other.commit)


def _check_values_not_deployed(change_request: ChangeRequest) -> None:
    """Point a pipeline's rerun to the deployed request. Clients cannot read values to compare them."""
    release, environment = change_request.release, change_request.environment
    state = find_last_success(environment.pk)
    if state is None:
        return
    rerun = ChangeRequest.objects.filter(states=state, release=release)
    failures = environment.states.filter(pk__gt=state.pk, outcome__in=FAILED_OUTCOMES)
    last = rerun.filter(~Exists(failures)).first()
    if last is not None and not changes_values(change_request) and not may_apply_more(last):
        raise AlreadyExists(
            f"{last.label} already deployed release {release.version} to {environment.name} with "
            "these values. To deploy it again, submit the request without values.",
            extra={"change_request": last.number},
        )
