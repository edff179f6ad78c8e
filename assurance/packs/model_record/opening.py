"""The models that a pack's PDF opens with, as they were when their change was decided."""

from collections.abc import Iterator
from datetime import datetime
from itertools import islice
from typing import Final, NamedTuple

from assurance.packs.model_record.files import ModelRecord
from assurance.packs.scope import PackScope
from catalog.models import ArtifactKind, ArtifactVersion
from models_registry.inventory.models import InventoryModel
from releases.model_review.comparison.comparison import compare_versions
from releases.model_review.comparison.past_version_data import load_past_version_data
from releases.model_review.comparison.summary import (
    ModelSummary,
    get_decision_time,
    load_model_summaries,
)
from releases.model_review.comparison.version_data import (
    ModelVersionData,
)
from releases.models import Approval, ApprovalDecision, ChangeKind, ChangeRequest
from releases.policy.baselines.effective import get_evaluated_policy
from releases.states import OPEN_STATES

MAX_MODELS: Final = 5


class OpeningModel(NamedTuple):
    summary: ModelSummary
    request: ChangeRequest | None
    scores_at: datetime
    approvers: list[str]
    record: InventoryModel | None


def load_opening_models(
    scope: PackScope, record: ModelRecord | None, at: datetime
) -> list[OpeningModel]:
    """Return the models that the selected requests change, or a record's production and newest versions.

    It reads outside of the pack's snapshot, so it ignores what was added after ``at``.
    """
    if record is None:
        return [_load(*change, at) for change in islice(_iter_changes(scope), MAX_MODELS)]
    newest = [row["version"] for row in record.rows["versions", None]]
    versions = ArtifactVersion.objects.filter(
        artifact__project__slug=scope.project, artifact__name=scope.artifact
    )
    models = []
    for label in dict.fromkeys([*record.versions[:1], *newest[:1]]):
        version = versions.get(version=label)
        requests = (request for row, request in _iter_changes(scope) if row == version)
        models.append(_load(version, next(requests, None), at))
    return models


def _iter_changes(scope: PackScope) -> Iterator[tuple[ArtifactVersion, ChangeRequest]]:
    """Yield each changed model with its request: last environment first, then newest first."""
    filters = {
        "project__slug": scope.project,
        "environment__name__now_or_formerly": scope.environment,
    }
    requests = ChangeRequest.objects.filter(
        number__in=scope.selected_numbers or (),
        release__artifact_versions__artifact__kind=ArtifactKind.MODEL,
        **{name: value for name, value in filters.items() if value},
    ).prefetch_related("release__artifact_versions__artifact")
    for request in requests.distinct().order_by("-environment__position", "-number").iterator(100):
        deployed = {(row["artifact"], row["digest"]) for row in request.running or ()}
        for version in request.release.artifact_versions.all():
            artifact = version.artifact
            if (
                artifact.kind == ArtifactKind.MODEL
                and (artifact.name, version.digest) not in deployed
            ):
                yield version, request


def _load(version: ArtifactVersion, request: ChangeRequest | None, at: datetime) -> OpeningModel:
    champion, policy, decided_at, ended_at = None, None, None, at
    if request:
        policy = get_evaluated_policy(request)
        decided_at = get_decision_time(request, request.approvals.filter(given_at__lte=at))
        ended_at = min(get_decision_time(request, ()) or at, at)
        for row in request.running or ():
            if row["artifact"] == version.artifact.name and row["is_certain"]:
                champion = _load_data(
                    version.artifact.versions.get(version=row["version"]), ended_at
                )
    is_past = request is not None and request.state not in OPEN_STATES
    comparison = compare_versions(
        _load_data(version, ended_at), champion, None, policy, is_past=is_past
    )
    [summary] = load_model_summaries(
        [comparison], "", decided_at=decided_at, card_at=ended_at, until=at
    )
    record = InventoryModel.objects.filter(artifact=version.artifact_id).first()
    return OpeningModel(summary, request, ended_at, _list_approvers(version, request, at), record)


def _list_approvers(
    version: ArtifactVersion, request: ChangeRequest | None, at: datetime
) -> list[str]:
    """A rollback rests on the request that first brought the version there, so its approvers lead."""
    if request is None:
        return []
    numbers = [request.pk]
    if request.kind == ChangeKind.ROLLBACK:
        earlier = request.environment.change_requests.filter(
            release__artifact_versions=version, deployed_at__lt=request.requested_at
        )
        numbers += earlier.order_by("deployed_at").values_list("number", flat=True)[:1]
    approvals = Approval.objects.filter(
        change_request__in=numbers,
        decision=ApprovalDecision.APPROVED,
        voided_at=None,
        given_at__lte=at,
    )
    return [
        f"{row.person.display_name} in CR-{row.change_request_id}"
        for row in approvals.select_related("person")
    ]


def _load_data(version: ArtifactVersion, at: datetime) -> ModelVersionData:
    return load_past_version_data([version], at=at)[version.pk]
