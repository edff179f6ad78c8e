"""Record who lifted a block. Call from inside the action that lifts it.

``releases.rules.approvals.self_service`` decides what that means for each change request.
"""

from collections.abc import Sequence

from django.db.models import Q
from django.utils import timezone

from catalog.access.delegations import load_delegations
from catalog.access.involvement import Involvement
from catalog.access.issuers import get_responsible_user
from catalog.models import ArtifactVersion, Environment, User
from catalog.permissions import Permission
from catalog.protection.review import require_second_approver
from models_registry.inventory.models import InventoryModel
from models_registry.inventory.tiers import find_risk_tiers
from releases.approvals.duties.involvement import find_model_authors
from releases.models import (
    BlockKind,
    ChangeRequest,
    Contributor,
    LiftedBlock,
    Period,
    Release,
    Validation,
    ValidationOutcome,
)
from releases.policy.baselines.effective import get_effective_policies
from releases.states import OPEN_STATES


def record_lifted_block(block: LiftedBlock, *, by: User) -> None:
    """Store the block with the person who is responsible for lifting it."""
    _attribute(block, by)
    block.save(force_insert=True)


def record_lifted_restriction(subject: Period | Environment, description: str, *, by: User) -> None:
    """Record that a freeze, change window, lock or pin may no longer delay a change."""
    block = LiftedBlock(kind=BlockKind.RESTRICTION, description=description)
    if isinstance(subject, Period):
        block.period = subject
    else:
        block.environment, block.project_id = subject, subject.project_id
    record_lifted_block(block, by=by)


def record_manual_deployment(change_request: ChangeRequest, *, by: User) -> None:
    """Record that only the user's report says that the release ran, which later environments may require."""
    environment = change_request.environment
    for digest in change_request.release.artifact_versions.values_list("digest", flat=True):
        block = LiftedBlock(
            kind=BlockKind.PREREQUISITE,
            description=f"reported the result of the deployment to {environment.name} manually",
            project_id=environment.project_id,
            environment=environment,
            digest=digest,
        )
        record_lifted_block(block, by=by)


def lift_block(block: LiftedBlock, *, summary: str, by: User) -> None:
    """Record the block, or require a second person if no approver would see it. For reviewed actions."""
    environments = find_unreviewed_environments(block, by=by)
    if not environments:
        block.save(force_insert=True)
        return
    require_second_approver(
        summary=summary,
        before={},
        after={"self-service": f"Someone who is involved in the change {block.description}."},
        permission=Permission.MANAGE_PROJECT,
        project=block.project,
        environments=environments,
    )


def find_unreviewed_environments(block: LiftedBlock, *, by: User) -> list[Environment]:
    """Return the protected environments without an approval rule, if the user is involved."""
    versions = _attribute(block, by)
    if not block.was_involved:
        return []
    protected = Environment.objects.in_use().protected().filter(project=block.project)
    environments = list(protected.select_related("project"))
    policies = get_effective_policies(environments)
    tiers = set(find_risk_tiers(versions).values()) - {""}
    return [
        environment
        for environment in environments
        if (policy := policies[environment.pk].for_model_tiers(tiers).policy)
        and not policy.has_approval_rules
    ]


def build_model_block(
    model: InventoryModel, description: str, version: ArtifactVersion | None = None
) -> LiftedBlock:
    """Describe a decision about a model or one of its versions. It overrules any rejection that stands."""
    validations = Validation.objects.filter(inventory_model=model)
    if version is not None:
        validations = validations.filter(
            Q(artifact_version=None) | Q(artifact_version__digest=version.digest)
        )
    outcomes = dict(validations.order_by("pk").values_list("artifact_version__digest", "outcome"))
    is_rejected = ValidationOutcome.REJECTED in outcomes.values()
    return LiftedBlock(
        kind=BlockKind.OBJECTION if is_rejected else BlockKind.VALIDATION,
        description=description + (" after a validator rejected it" if is_rejected else ""),
        project=model.project,
        artifact_id=None if version else model.artifact_id,
        digest=version.digest if version else "",
    )


def _attribute(block: LiftedBlock, by: User) -> Sequence[ArtifactVersion]:
    """Set who lifted the block and whether they are involved. Return the versions that it is about."""
    block.lifted_by = get_responsible_user(by)
    if block.kind in {BlockKind.RESTRICTION, BlockKind.PREREQUISITE} or block.project_id is None:
        return []
    versions = _find_versions(block)
    releases = Release.objects.filter(items__artifact_version__in=versions)
    contributors = Contributor.objects.filter(
        change_request__release__in=releases, change_request__deployed_at=None
    )
    people = {
        *find_model_authors(versions),
        *releases.values_list("sealed_by", flat=True),
        *contributors.values_list("person", flat=True),
    }
    involvement = Involvement(delegations=load_delegations(block.project_id))
    involvement = involvement.including(people, "contributed to it")
    block.was_involved = bool(involvement.reason(block.lifted_by_id, timezone.now()))
    return versions


def _find_versions(block: LiftedBlock) -> list[ArtifactVersion]:
    """For a whole model, these are its newest version and those with open change requests."""
    versions = ArtifactVersion.objects.filter(artifact__project=block.project_id)
    if digest := block.quarantine.digest if block.quarantine else block.digest:
        versions = versions.filter(Q(digest=digest) | Q(releases__content_digest=digest))
    else:
        versions = versions.filter(artifact=block.artifact_id or 0)
        versions = versions.filter(
            Q(pk__in=versions.values("pk")[:1])
            | Q(releases__change_requests__state__in=OPEN_STATES)
        )
    return list(versions.distinct().select_related("artifact"))
