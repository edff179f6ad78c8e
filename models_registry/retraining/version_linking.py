"""Link a model version to the retraining request in its MLflow tag. Call from inside an action.

Anyone who can write tags in MLflow can set this one, so the link grants nothing and the version
still needs approval. An invalid tag opens a finding.
"""

from collections.abc import Mapping
from datetime import timedelta
from typing import Any, Final
from uuid import UUID

from audit.recording.record import record
from catalog.models import User
from models_registry.audit_events import RetrainingEvent
from models_registry.clients.naming import RETRAINING_TAG
from models_registry.models import FindingKind, ModelVersion, RetrainingRequest
from models_registry.retraining.rules import apply_retraining_transition, lock_retraining_requests
from models_registry.states import RetrainingState, RetrainingTransition
from models_registry.sync.findings import open_model_finding

MAX_CLOCK_SKEW: Final = timedelta(minutes=5)
"""How far MLflow's clock may lag behind Gatehouse's."""
_MAX_TAG_LENGTH: Final = 80
_ID_PREFIX: Final = "gatehouse-"


def get_retraining_tag(version: ModelVersion) -> str:
    """Return the request ID from the version's tags, or else from its run's tags."""
    return _tag(version.tags) or _tag(version.run_tags)


def link_retraining_request(version: ModelVersion, *, by: User) -> None:
    """Link the version to its tagged request and complete the request, or open a finding."""
    tag = get_retraining_tag(version)
    if not tag:
        return
    request = _find_request(tag)
    if request is not None and (request.version_id == version.pk or _is_shared(version, request)):
        return
    reason = _get_link_error(version, request)
    if reason or request is None:
        open_model_finding(
            version.model,
            FindingKind.FALSE_CLAIM,
            f"{version} is tagged with retraining request {tag[:_MAX_TAG_LENGTH]}, but {reason} "
            "The version was not linked.",
            by=by,
            version=version,
            said=tag[:_MAX_TAG_LENGTH],
        )
        return
    apply_retraining_transition(request, RetrainingTransition.RETURN)
    request.version, request.sentence = version, ""
    request.save()
    record(
        RetrainingEvent.RETURNED,
        subject=request,
        by=by,
        version=str(version),
        version_id=version.pk,
        run=version.run_id,
    )


def _tag(tags: Mapping[str, Any]) -> str:
    return str(tags.get(RETRAINING_TAG) or "").strip()


def _find_request(tag: str) -> RetrainingRequest | None:
    try:
        key = UUID(tag.removeprefix(_ID_PREFIX))
    except ValueError:
        return None
    return lock_retraining_requests().filter(key=key).first()


def _is_shared(version: ModelVersion, request: RetrainingRequest) -> bool:
    """Return whether another connection to the same server requested retraining of this model."""
    ours, theirs = version.model, request.model
    return (
        ours.registry_id != theirs.registry_id
        and ours.name == theirs.name
        and ours.registry.shares_models_with(theirs.registry)
    )


def _get_link_error(version: ModelVersion, request: RetrainingRequest | None) -> str:
    """Return why the version cannot be linked to the request, or an empty string."""
    if request is None:
        return "no request has that ID."
    if request.model_id != version.model_id:
        return "that request is for another model."
    if request.state == RetrainingState.RETURNED:
        return f"{request.label} is already linked to another version."
    if request.state == RetrainingState.WITHDRAWN:
        return f"{request.label} was withdrawn."
    if version.registered_at and version.registered_at < request.requested_at - MAX_CLOCK_SKEW:
        return f"the version was registered before {request.label} was created."
    return ""
