"""Submit a change request to deploy a release to an environment."""

from collections.abc import Collection, Mapping
from dataclasses import replace
from typing import Any

from django.db import transaction
from django.db.models import QuerySet
from django.utils import timezone

from catalog.db.validation import check_fields
from catalog.errors import InvalidInput
from catalog.models import Environment, User, UserKind
from catalog.permissions import Permission, require_permission
from common.db.compiled_query import compiled_query
from common.governance import Safeguard, governed
from releases.actions.composed_releases import complete_release, get_or_compose_rollback
from releases.calendar.start_times import get_request_expiry, resolve_start_time
from releases.changes.lock_waiters import mark_as_urgent
from releases.contents.deploy_commit import choose_deploy_commit, get_deploy_commit
from releases.contents.values import store_values
from releases.contents.values_history import clean_values_source
from releases.context.change import ChangeContext, load_release_items
from releases.evaluation.evaluator import evaluate
from releases.history import DeploymentHistory
from releases.history.additions import find_additions
from releases.history.rollback_planner import plan_rollback
from releases.history.rollback_plans import RollbackPlan
from releases.hooks import STATEMENT_TARGET
from releases.models import (
    AutoPromotion,
    ChangeKind,
    ChangeRequest,
    HelmValues,
    Release,
    ReleaseItem,
)
from releases.policy.document import Policy
from releases.quarantine.lookup import (
    check_not_quarantined,
    load_release_versions,
    reject_quarantined,
)
from releases.rules.blockers.rollbacks import check_rollback
from releases.states import (
    PIPELINE_EXECUTOR,
)
from releases.workflow.apply_evaluation import apply_evaluation
from releases.workflow.automatic_requests import (
    supersede_same_automatic_request,
)
from releases.workflow.default_reason import build_default_reason
from releases.workflow.duplicate_requests import (
    check_base_not_deployed,
    check_no_duplicate,
    check_values_not_deployed,
    is_release_taken,
    load_active_requests,
)
from releases.workflow.inheritance import inherit_ticket_and_start
from releases.workflow.replaced_requests import (
    supersede_blocked_promotion,
    supersede_open_promotion,
    supersede_outdated_additions,
)
from releases.workflow.submission import end_obsolete_work, record_submission, refresh_model_metrics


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
        release: if it lacks the chart that the target needs, the request gets the deployed chart and images.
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
    shown_findings: list[str] | None = None,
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
        shown_findings: the serious findings that a rollback's dialog showed.
    """
    if fields.get("kind") in (ChangeKind.ROLLBACK, ChangeKind.EMERGENCY):
        mark_as_urgent()
    # Locking the environment serializes concurrent requests for the same release.
    [locked] = _lock_environment(environment.pk)
    require_permission(Permission.SUBMIT_CHANGE, by, locked)
    fields["not_before"] = resolve_start_time(locked, fields.get("not_before"), when)
    is_exact = fields.get("kind") == ChangeKind.ROLLBACK or imported is not None
    plan = _get_plan(release, locked) if fields.get("kind") == ChangeKind.ROLLBACK else None
    target = STATEMENT_TARGET.load()(locked)
    release, items = _resolve_release(
        plan or release, locked, target, is_exact=is_exact, has_values=values is not None
    )
    change_request = _build_change_request(release, locked, fields)
    change_request.imported, change_request.shown_findings = imported, shown_findings
    context = ChangeContext(change_request)
    context.items, context.target.description = items, target
    change_request.requested_by, change_request.caused_by = by, sorted(caused_by)
    change_request.values_source = clean_values_source(
        values_source if values is not None else None, by=by
    )
    if change_request.kind == ChangeKind.ROLLBACK:
        values = _apply_plan(change_request, plan, values)
    if values is not None:
        change_request.helm_values = store_values(locked.pk, values)
    if "reason" not in fields:
        change_request.reason = build_default_reason(context)
    change_request.confirmation_ids = sorted(set(by.confirmation_ids))
    predecessors = supersede_open_promotion(change_request, by=by)
    policy = context.active_policies.policy
    _validate_request(context, policy)
    _set_deploy_commit(context, plan, by=by)
    supersede_blocked_promotion(change_request, by=by)
    supersede_same_automatic_request(change_request, context.versions, by=by)
    active = load_active_requests(release.pk, locked.pk)
    check_no_duplicate(change_request, active, takes_back)
    predecessors += inherit_ticket_and_start(change_request, active, policy)
    if values is not None and imported is None and change_request.kind != ChangeKind.ROLLBACK:
        check_values_not_deployed(change_request)
    if not change_request.is_report_only:
        reject_quarantined(context.quarantines)
    change_request.takes_back, change_request.state_since = takes_back, timezone.now()
    change_request.expires_at = get_request_expiry(change_request.not_before, policy)
    # Recovery must not depend on the model registry.
    change_request.needs_current_metrics = change_request.kind == ChangeKind.PROMOTION
    change_request.save(force_insert=True)
    if promotion is not None:
        promotion.change_request = change_request
        promotion.save()
    record_submission(change_request, promotion, predecessors)
    end_obsolete_work(context, by=by)
    context.at = timezone.now()
    apply_evaluation(change_request, by=by, why="it was submitted", evaluation=evaluate(context))
    supersede_outdated_additions(change_request, by=by)
    refresh_model_metrics(context.steps)
    return change_request


def _get_plan(content: Release | RollbackPlan, environment: Environment) -> RollbackPlan | None:
    """Return None for a release that never ran there. ``check_rollback`` explains that."""
    if isinstance(content, RollbackPlan):
        return replace(content, release_id=None) if is_release_taken(content) else content
    if content.project_id != environment.project_id:
        return None
    return plan_rollback(DeploymentHistory.load(environment.pk), to=content)


def _resolve_release(
    release: Release | RollbackPlan,
    environment: Environment,
    target: Mapping[str, Any],
    *,
    is_exact: bool,
    has_values: bool,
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
    additions = find_additions(versions, environment, target, has_values=has_values)
    if not additions:
        return base, items
    if release == base and not has_values:
        check_base_not_deployed(base, environment)
    composed = complete_release(base, versions, additions, environment)
    return composed, load_release_items(composed)


@compiled_query("project")
def _lock_environment(pk: int) -> QuerySet[Environment]:
    return Environment.objects.select_for_update(of=("self",), no_key=True).filter(pk=pk)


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
    if plan and not request.commit and plan.must_name_commit(target["executor"], context.versions):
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
