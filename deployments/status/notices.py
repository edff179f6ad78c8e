"""Warnings about an environment's deployed versions that arise outside it."""

from typing import Any

from django.contrib.postgres.expressions import ArraySubquery
from django.db.models import OuterRef, QuerySet

from catalog.models import ArtifactKind, ArtifactVersion, Environment, Tier
from deployments.live_state.deployed_state import DeployedState
from models_registry.models import AliasOrder
from models_registry.models.alias import UNFINISHED_STATES
from releases.history.rollbacks_elsewhere import (
    RollbackElsewhere,
    load_rollbacks_elsewhere,
    select_disputed_requests,
)
from releases.models import StateItem


def with_disputed_environments(environments: QuerySet[Environment]) -> QuerySet[Any]:
    """Add ``disputed_in``, the IDs of the environments that may have rolled back what each one runs."""
    running = StateItem.objects.deployed().filter(environment=OuterRef(OuterRef("pk")))
    requests = select_disputed_requests(OuterRef("project"), OuterRef("pk")).filter(
        release__items__artifact_version__in=running.values("version")
    )
    return environments.annotate(
        disputed_in=ArraySubquery(requests.order_by().values("environment"))
    )


def find_running_rollbacks(
    environment: Environment, state: DeployedState, disputed_in: list[int]
) -> list[RollbackElsewhere]:
    """Return the rollbacks, in other production environments, of content that this one runs."""
    if environment.tier != Tier.PRODUCTION or not disputed_in:
        return []
    versions = ArtifactVersion.objects.filter(pk__in=[run.version_id for run in state.applied])
    return load_rollbacks_elsewhere(disputed_in, versions.select_related("artifact"))


def find_pending_aliases(environment: Environment, state: DeployedState) -> list[str]:
    """Describe the alias updates that have not reached the model registry."""
    if not any(run.kind in {ArtifactKind.MODEL, ArtifactKind.PROMPT} for run in state.runs):
        return []
    orders = AliasOrder.objects.filter(environment=environment, state__in=UNFINISHED_STATES)
    return [
        row.status_message
        for row in orders.select_related("version__model__registry", "environment")
    ]
