"""Dry run: evaluate a change request without creating it. Nothing is written."""

from collections.abc import Mapping, Sequence
from datetime import datetime
from typing import Any

from django.utils import timezone

from catalog.models import Environment, User
from catalog.permissions import check_not_archived_or_retired
from releases.actions.create_release import compute_content_digest, get_release_versions
from releases.contents.values_history import ValuesHistory
from releases.context.change import ChangeContext, load_release_items
from releases.evaluation.evaluator import evaluate
from releases.evaluation.result import ChangeRequestEvaluation
from releases.history.additions import find_additions
from releases.history.rollback_planner import plan_rollback
from releases.history.rollback_plans import RollbackPlan
from releases.history.timeline import DeploymentHistory
from releases.hooks import STATEMENT_TARGET
from releases.models import ChangeKind, ChangeRequest, HelmValues, Release, ReleaseItem
from releases.states import ChangeRequestState

_UNSAVED_PK = 0
"""A primary key that no row has."""


def simulate_change_request(
    content: Release | Sequence[int],
    environment: Environment,
    *,
    kind: str = ChangeKind.PROMOTION,
    not_before: datetime | None = None,
    has_values: bool = False,
    by: User,
) -> ChangeRequestEvaluation:
    """Evaluate a change request as if ``by`` had submitted it now.

    Args:
        content: a release, or the IDs of the artifact versions for a new release.
        not_before: the earliest start, if any.
        has_values: whether it has Helm values. They are assumed to differ from the deployed ones.

    Raises:
        InvalidRelease: the versions do not form a valid release.
        InvalidState: the environment is retired.
    """
    check_not_archived_or_retired(environment)
    if isinstance(content, Release):
        is_rollback = kind == ChangeKind.ROLLBACK
        release = _find_restored(content, environment) if is_rollback else content.base or content
        items = load_release_items(release)
    else:
        versions = get_release_versions(environment.project, content)
        release = Release(
            pk=_UNSAVED_PK,
            project=environment.project,
            version="(not created yet)",
            content_digest=compute_content_digest(versions),
            sealed_by=by,
        )
        items = [ReleaseItem(release=release, artifact_version=version) for version in versions]
    target = STATEMENT_TARGET.load()(environment)
    if kind != ChangeKind.ROLLBACK:
        release, items = _complete_release(
            release, items, environment, target, has_values=has_values
        )
    context = _build_context(release, items, environment, kind=kind, by=by)
    context.target.description = target
    context.change_request.not_before = not_before
    if has_values:
        context.change_request.helm_values = HelmValues(pk=_UNSAVED_PK, digest="unsaved")
    if kind == ChangeKind.ROLLBACK and isinstance(content, Release):
        _apply_plan(context, plan_rollback(context.past.deployments, to=release))
    return evaluate(context)


def _find_restored(release: Release, environment: Environment) -> Release:
    """A release that got a chart there is restored with it, as in a submission."""
    if not Release.objects.filter(base=release, composed_for=environment).exists():
        return release
    plan = plan_rollback(DeploymentHistory.load(environment.pk), to=release)
    return Release.objects.get(pk=plan.release_id) if plan and plan.release_id else release


def simulate_rollback(
    plan: RollbackPlan, environment: Environment, *, by: User
) -> ChangeRequestEvaluation:
    """Evaluate a request for the plan, without the target's dry run."""
    release, items = _build_rollback_release(plan, environment, by=by)
    context = _build_context(release, items, environment, kind=ChangeKind.ROLLBACK, by=by)
    _apply_plan(context, plan)
    return evaluate(context)


def _build_rollback_release(
    plan: RollbackPlan, environment: Environment, *, by: User
) -> tuple[Release, list[ReleaseItem]]:
    if plan.release_id:
        release = Release.objects.get(pk=plan.release_id)
        return release, load_release_items(release)
    versions = plan.load_versions()
    release = Release(
        pk=_UNSAVED_PK,
        project=environment.project,
        version=plan.name,
        content_digest=compute_content_digest(versions),
        sealed_by=by,
        composed_for=environment,
        restores_id=plan.state.after.number,
    )
    sources = {item.version_id: item.source_id for item in plan.items.values()}
    release.sources = list(Release.objects.filter(pk__in=sources.values()).order_by("pk"))
    return release, [
        ReleaseItem(release=release, artifact_version=row, source_id=sources[row.pk])
        for row in versions
    ]


def _build_context(
    release: Release, items: list[ReleaseItem], environment: Environment, *, kind: str, by: User
) -> ChangeContext:
    now = timezone.now()
    request = ChangeRequest(
        number=_UNSAVED_PK,
        project=environment.project,
        environment=environment,
        release=release,
        kind=kind,
        requested_by=by,
        confirmation_ids=list(by.confirmation_ids),
        requested_at=now,
        state=ChangeRequestState.SUBMITTED,
        state_since=now,
    )
    context = ChangeContext(request, at=now)
    context.items = items
    context.values_history = ValuesHistory()  # only a submission has their commits
    context.has_repository = False  # a worker reads it for submitted requests
    return context


def _apply_plan(context: ChangeContext, plan: RollbackPlan | None) -> None:
    """Choose the state, the items and the values as a submission would."""
    request = context.change_request
    if plan is None:
        return
    request.restores_id, request.undoes_id = plan.state.after.state_id, plan.undoes
    if plan.values is not None:
        request.helm_values = HelmValues(pk=_UNSAVED_PK, digest=plan.values)
    if plan.release_id is None:
        context.items = [
            item for item in context.items if item.artifact_version.artifact_id in plan.artifact_ids
        ]


def _complete_release(
    base: Release,
    items: list[ReleaseItem],
    environment: Environment,
    target: Mapping[str, Any],
    *,
    has_values: bool,
) -> tuple[Release, list[ReleaseItem]]:
    """Add the chart and images that a submission would add, without saving anything."""
    own = [item.artifact_version for item in items]
    additions = find_additions(own, environment, target, has_values=has_values)
    if not additions:
        return base, items
    sources = {row.pk: base.pk for row in own} | {
        row.version_id: row.source_id for row in additions
    }
    versions = get_release_versions(environment.project, list(sources))
    release = Release(
        pk=_UNSAVED_PK,
        project=environment.project,
        version=base.version,
        content_digest=compute_content_digest(versions),
        sealed_by_id=base.sealed_by_id,
        composed_for=environment,
        base=base,
    )
    return release, [
        ReleaseItem(release=release, artifact_version=row, source_id=sources[row.pk])
        for row in versions
    ]
