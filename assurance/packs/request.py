"""Request an evidence pack."""

from typing import Any

from django.db import transaction

from assurance.audit_events import PackEvent
from assurance.packs.errors import PackPermissionDenied, PackRequestError
from assurance.packs.model_record.selection import resolve_model_scope
from assurance.packs.models import Pack
from assurance.packs.queue import enqueue_pack_build
from assurance.packs.scope import PackMode, PackScope
from audit.recording.record import AuditActor, record
from catalog.access.audit_log_readers import AuditScope, get_audit_scope
from catalog.models import Environment, Project
from releases.models import ChangeRequest

MAX_PENDING_PACKS = 5
"""The maximum number of unfinished packs per user."""


@transaction.atomic(durable=True)
def request_pack(scope: PackScope, *, by: Any) -> Pack:
    """Create a pack and enqueue its build.

    Raises:
        PackRequestError: The scope is invalid, or the user has too many unfinished packs.
        PackPermissionDenied: The user cannot read everything that the pack would contain.
    """
    validated = scope.checked()
    require_pack_access(validated, get_audit_scope(by))
    _check_scope_exists(validated)
    validated = resolve_model_scope(validated)
    _check_pending_limit(by)
    pack = Pack.objects.create(requested_by=by, project=validated.project, scope=validated.document)
    receipt = record(
        PackEvent.REQUESTED,
        subject=pack,
        by=_as_actor(by),
        private={"purpose": validated.purpose} if validated.purpose else {},
        scope=validated.sentence,
        asked={name: value for name, value in validated.document.items() if name != "purpose"},
    )
    pack.request_event = receipt.event_id
    pack.save(update_fields=["request_event"])
    enqueue_pack_build(pack.pk)
    return pack


def require_pack_access(scope: PackScope, reach: AuditScope) -> None:
    """Check that the user can read everything in the scope.

    Raises:
        PackPermissionDenied: The scope exceeds the user's access.
    """
    if reach.is_global:
        return
    if not reach.projects:
        raise PackPermissionDenied(
            "You do not have permission to read the audit log. Ask a project administrator for a "
            "role that includes it."
        )
    if scope.mode == PackMode.FULL:
        raise PackPermissionDenied(
            "A pack in full mode requires permission to read the whole audit log. Ask a "
            "Gatehouse administrator for access."
        )
    if scope.project is None:
        raise PackPermissionDenied(
            "A pack for all projects requires permission to read the whole audit log. Select a "
            "project that you can audit."
        )
    if scope.project not in reach.projects:
        raise PackPermissionDenied(
            f"You do not have permission to read the audit log of project {scope.project:.80}. "
            "Ask a project administrator for a role that includes it."
        )


def _check_scope_exists(scope: PackScope) -> None:
    if scope.project and not Project.objects.filter(slug=scope.project).exists():
        raise PackRequestError("The project does not exist.", field="project")
    environments = Environment.objects.filter(project__slug=scope.project)
    if scope.environment and not environments.with_names([scope.environment]).exists():
        raise PackRequestError(
            "The environment does not exist in this project.", field="environment"
        )
    if missing := sorted(set(scope.change_requests or ()) - _find_existing_changes(scope)):
        suffix = f" in {scope.environment}" if scope.environment else ""
        owner = f"The project {scope.project}" if scope.project else "Gatehouse"
        raise PackRequestError(
            f"{owner} has no change request CR-{missing[0]}{suffix}.", field="change_requests"
        )


def _find_existing_changes(scope: PackScope) -> set[int]:
    """Return the requested change numbers that exist in the scope's project and environment."""
    changes = ChangeRequest.objects.filter(number__in=scope.change_requests or ())
    if scope.project:
        changes = changes.filter(project__slug=scope.project)
    if scope.environment:
        changes = changes.filter(environment__name__now_or_formerly=scope.environment)
    return set(changes.values_list("number", flat=True))


def _check_pending_limit(by: Any) -> None:
    pending = Pack.objects.filter(requested_by=by, state__in=["waiting", "building"]).count()
    if pending >= MAX_PENDING_PACKS:
        raise PackRequestError(
            f"You already have {pending} packs in progress. Try again when one is ready."
        )


def _as_actor(by: Any) -> AuditActor:
    actor: AuditActor = by
    return actor
