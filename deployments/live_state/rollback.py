"""Roll an environment back to a state that ran there. The current policy applies."""

from collections.abc import Collection, Mapping
from dataclasses import replace
from typing import Final

from django.db.models import Exists, OuterRef, Q

from catalog.errors import InvalidState
from catalog.models import Artifact, Bar, Environment, User
from catalog.permissions import Permission, require_permission
from deployments.delivery.references import SCHEMES
from models_registry.models import ModelVersion
from releases.actions.create_release import compute_content_digest
from releases.actions.submit import submit
from releases.history import DeploymentHistory
from releases.history.rollback_plans import RollbackPlan, iter_rollback_plans, plan_redeployment
from releases.hooks import TARGET_NOT_APPLIED
from releases.models import ChangeKind, ChangeRequest, Pin, Release
from releases.quarantine.lookup import is_quarantined_expression

MAX_CANDIDATE_RELEASES: Final = 50


def get_active_pin(environment: Environment) -> Pin | None:
    """Return the environment's active rollback pin, if any."""
    pins = Pin.objects.active().filter(environment=environment)
    return pins.select_related("change_request__release").first()


def find_approved_release(environment: Environment, artifacts: Collection[str]) -> RollbackPlan:
    """Return the plan that deploys these artifacts' approved versions, and no replaced versions.

    Raises:
        InvalidState: none of the artifacts was ever deployed.
    """
    history = DeploymentHistory.load(environment.pk)
    named = Artifact.objects.filter(project=environment.project_id, name__in=artifacts)
    required = history.current_items.keys() & set(named.values_list("pk", flat=True))
    if not required:
        names = ", ".join(sorted(artifacts))
        raise InvalidState(
            f"Cannot roll back {names} because {environment} has no earlier verified version."
        )
    return _attach_release(plan_redeployment(history, required))


def find_rollback_release(
    timeline: DeploymentHistory,
    *,
    artifact_id: int | None = None,
    subject_only: bool = False,
    loaded: Mapping[int, Release] = {},
) -> RollbackPlan | None:
    """Return the newest earlier good state of everything that the latest change replaced.

    States with quarantined content, or a model that was deleted from its registry, are skipped.

    Args:
        artifact_id: roll back the latest change of this artifact instead.
        subject_only: also skip states that would undo an unrelated deployment of another artifact.
        loaded: releases without a quarantine that the caller has read, by ID; saves the queries.
    """
    changed, rejected = timeline.find_next_to_undo(artifact_id), []
    for plan in iter_rollback_plans(timeline, changed):
        changes, content = timeline.changes(plan.digests), (plan.release_ids, plan.digests)
        if (subject_only and changes - changed) or artifact_id not in {None, *changes}:
            continue
        if content in rejected:
            continue
        is_allowed = plan.release_ids <= loaded.keys() or not _is_quarantined(plan)
        if is_allowed and not _has_deleted_model(plan):
            return _attach_release(plan, loaded.get(plan.after.release_id))
        rejected.append(content)
        if len(rejected) == MAX_CANDIDATE_RELEASES:
            break
    return None


def _has_deleted_model(plan: RollbackPlan) -> bool:
    models = [item.version_id for item in plan.items.values() if item.kind in SCHEMES]
    return ModelVersion.objects.filter(artifact_version__in=models, gone_at__isnull=False).exists()


def _is_quarantined(plan: RollbackPlan) -> bool:
    """The versions of a source release that the plan leaves out do not count."""
    releases = Release.objects.filter(pk__in=plan.release_ids)
    quarantines = Bar.objects.active().applying_to(OuterRef("project"))
    condition = Q(
        Exists(
            quarantines.filter(
                Q(digest=OuterRef("content_digest")) | Q(digest__in=plan.digests.values())
            )
        )
    )
    if plan.is_whole_release:
        condition |= Q(is_quarantined_expression(), pk=plan.after.release_id)
    else:
        digest = compute_content_digest(plan.load_versions())
        condition |= Q(Exists(quarantines.filter(digest=digest)))
    return releases.filter(condition).exists()


def _attach_release(plan: RollbackPlan, release: Release | None = None) -> RollbackPlan:
    """Use the deployed release, unless the target would now apply an item of it that never ran."""
    if not plan.is_whole_release:
        return plan
    whole = replace(plan, release=release or Release.objects.get(pk=plan.after.release_id))
    if plan.after.not_applied:
        environment = Environment.objects.get(change_requests=plan.after.number)
        skipped = TARGET_NOT_APPLIED.load()(whole.load_versions(), environment, None)
        if not skipped.keys() >= {*plan.after.not_applied}:
            return plan
    return whole


def roll_back(
    environment: Environment,
    *,
    reason: str,
    release: Release | None = None,
    artifact: str = "",
    by: User,
) -> ChangeRequest:
    """Submit a rollback request for the previous state, or for exactly the given release.

    Args:
        artifact: the name of the artifact to roll back. Defaults to the most recent change.

    Raises:
        NotPermitted: without ``submit_change``.
        InvalidState: the environment has no earlier verified release.
        DomainError: ``submit`` rejects the request.
    """
    require_permission(Permission.SUBMIT_CHANGE, by, environment)
    matching = Artifact.objects.filter(project=environment.project_id).named(artifact)
    artifact_id = matching.values_list("pk", flat=True).first() if artifact else None
    if artifact and artifact_id is None:
        raise InvalidState(f"Cannot roll back {artifact!r}: the project has no such artifact.")
    target_release = release or find_rollback_release(
        DeploymentHistory.load(environment.pk), artifact_id=artifact_id
    )
    if target_release is None:
        raise InvalidState(
            f"Cannot roll back {environment} because it has no earlier verified release. Releases "
            "with quarantined content or a deleted model do not count."
        )
    return submit(target_release, environment, kind=ChangeKind.ROLLBACK, reason=reason, by=by)
