"""Roll an environment back to a state that ran there. The current policy applies."""

from collections.abc import Collection, Hashable, Mapping
from dataclasses import replace
from typing import Final

from catalog.errors import InvalidState
from catalog.models import Artifact, ArtifactVersion, Bar, Environment, User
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
    required = (history.current_items.keys() - history.retired) & set(
        named.values_list("pk", flat=True)
    )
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
    loaded: Mapping[int, Release | None] = {},
) -> RollbackPlan | None:
    """Return the newest earlier good state of everything that the latest change replaced.

    States with quarantined content, or a model that was deleted from its registry, are skipped.

    Args:
        artifact_id: roll back the latest change of this artifact instead.
        subject_only: also skip states that would undo an unrelated deployment of another artifact.
        loaded: releases that the caller has read, by ID, with None for quarantined ones; saves queries.
    """
    changed, candidates = timeline.find_next_to_undo(artifact_id), dict[Hashable, RollbackPlan]()
    quarantined = {pk for pk, release in loaded.items() if release is None}
    for plan in iter_rollback_plans(timeline, changed):
        changes = timeline.changes(plan.digests)
        if (subject_only and changes - changed) or artifact_id not in {None, *changes}:
            continue
        if not (plan.is_whole_release and plan.after.release_id in quarantined):
            candidates.setdefault(frozenset([*plan.release_ids, *plan.digests.items()]), plan)
        if len(candidates) == MAX_CANDIDATE_RELEASES:
            break
    plans = _exclude_deleted_models(candidates.values())
    if plans and not (plans[0].is_whole_release and plans[0].after.release_id in loaded):
        plans = _exclude_quarantined(plans)
    return _attach_release(plans[0], loaded.get(plans[0].after.release_id)) if plans else None


def _exclude_deleted_models(plans: Collection[RollbackPlan]) -> list[RollbackPlan]:
    models = {
        item.version_id for plan in plans for item in plan.items.values() if item.kind in SCHEMES
    }
    rows = ModelVersion.objects.filter(artifact_version__in=models, gone_at__isnull=False)
    deleted = set(rows.values_list("artifact_version", flat=True))
    return [plan for plan in plans if deleted.isdisjoint(plan.version_ids)]


def _exclude_quarantined(plans: Collection[RollbackPlan]) -> list[RollbackPlan]:
    """The versions of a source release that a plan leaves out do not count."""
    releases = Release.objects.annotate(is_quarantined=is_quarantined_expression()).in_bulk(
        {pk for plan in plans for pk in plan.release_ids}
    )
    composed = [plan for plan in plans if not plan.is_whole_release]
    versions = ArtifactVersion.objects.select_related("artifact").in_bulk(
        {pk for plan in composed for pk in plan.version_ids}
    )

    def list_digests(plan: RollbackPlan) -> list[str]:
        own = compute_content_digest([versions[pk] for pk in plan.version_ids])
        return [
            own,
            *plan.digests.values(),
            *(releases[pk].content_digest for pk in plan.release_ids),
        ]

    quarantines = Bar.objects.active().for_digests(
        {digest for plan in composed for digest in list_digests(plan)},
        next(iter(releases.values())).project_id,
    )
    digests = set(quarantines.values_list("digest", flat=True))

    def is_allowed(plan: RollbackPlan) -> bool:
        if plan.is_whole_release:
            return not vars(releases[plan.after.release_id])["is_quarantined"]
        return digests.isdisjoint(list_digests(plan))

    return list(filter(is_allowed, plans))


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
    shown: str = "",
    by: User,
) -> ChangeRequest:
    """Submit a rollback request for the previous state, or for exactly the given release.

    Args:
        artifact: the name of the artifact to roll back. Defaults to the most recent change.
        shown: the key of the plan that the user confirmed, if any.

    Raises:
        NotPermitted: without ``submit_change``.
        InvalidState: the environment has no earlier verified release, or the plan has changed.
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
            f"Cannot roll back {environment} because it has no earlier verified release of what "
            "the last change deployed. Quarantined content and deleted models do not count."
        )
    if shown and isinstance(target_release, RollbackPlan) and shown != target_release.key:
        raise InvalidState("The versions to restore have changed. Select Roll back to review them.")
    return submit(target_release, environment, kind=ChangeKind.ROLLBACK, reason=reason, by=by)
