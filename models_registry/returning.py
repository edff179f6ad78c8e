"""Link a model version to the retraining request in its MLflow tag. Call from inside an action.

Anyone who can write tags in MLflow can set this one, so the link grants nothing and the version
still needs approval. An invalid tag opens a finding.
"""

from collections.abc import Mapping
from datetime import timedelta
from typing import Any, Final
from uuid import UUID

from audit.record import record
from catalog.models import User
from models_registry.audit_events import RetrainingEvent
from models_registry.findings import find
from models_registry.models import FindingKind, ModelVersion, RetrainingRequest
from models_registry.naming import RETRAINING_TAG
from models_registry.retraining_rules import locked_requests, move
from models_registry.states import RetrainingState, RetrainingVerb

MARGIN: Final = timedelta(minutes=5)
"""How far MLflow's clock may lag behind Gatehouse's."""
_SHOWN: Final = 80
_BEGINS: Final = "gatehouse-"


def claim_of(version: ModelVersion) -> str:
    """Return the request ID from the version's tags, or else from its run's tags."""
    return _tag(version.tags) or _tag(version.run_tags)


def link(version: ModelVersion, *, by: User) -> None:
    """Link the version to its tagged request and complete the request, or open a finding."""
    tag = claim_of(version)
    if not tag:
        return
    request = _request(tag)
    if request is not None and request.version_id == version.pk:
        return
    reason = _why_not(version, request)
    if reason or request is None:
        find(
            version.model,
            FindingKind.FALSE_CLAIM,
            f"{version} is tagged in MLflow with retraining request {tag[:_SHOWN]}, but {reason} "
            "The version was not linked.",
            by=by,
            version=version,
            said=tag[:_SHOWN],
        )
        return
    move(request, RetrainingVerb.RETURN)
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


def _request(tag: str) -> RetrainingRequest | None:
    try:
        key = UUID(tag.removeprefix(_BEGINS))
    except ValueError:
        return None
    return locked_requests().filter(key=key).first()


def _why_not(version: ModelVersion, request: RetrainingRequest | None) -> str:
    """Return why the version cannot be linked to the request, or an empty string."""
    if request is None:
        return "no request has that ID."
    if request.model_id != version.model_id:
        return "that request is for another model."
    if request.state == RetrainingState.RETURNED:
        return f"{request.label} is already linked to another version."
    if request.state == RetrainingState.WITHDRAWN:
        return f"{request.label} was withdrawn."
    if version.registered_at and version.registered_at < request.requested_at - MARGIN:
        return f"the version was registered before {request.label} was created."
    return ""
