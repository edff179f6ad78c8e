"""Ask for a pack."""

from typing import Any

from django.db import transaction

from assurance.audit_events import PackEvent
from assurance.packs.errors import PackNotAllowed, PackRefused
from assurance.packs.models import Pack
from assurance.packs.queue import nudge
from assurance.packs.scope import Mode, Scope
from audit.record import Actor, record
from catalog.log_readers import Reach, reach_of
from catalog.models import Environment, Project
from releases.models import ChangeRequest

MOST_WAITING = 5
"""Packs that one account may wait for at once."""


@transaction.atomic(durable=True)
def request_pack(scope: Scope, *, by: Any) -> Pack:
    """Ask for a pack; a worker builds it.

    Args:
        by: an account; it must be able to read all that the pack would hold.

    Raises:
        PackRefused: the scope makes no sense, or the account waits for enough packs already.
        PackNotAllowed: it may not read what the pack would hold.
    """
    wanted = scope.checked()
    ensure_may_have(wanted, reach_of(by))
    _refuse_unknown(wanted)
    _refuse_many(by)
    pack = Pack.objects.create(requested_by=by, project=wanted.project, scope=wanted.document)
    receipt = record(
        PackEvent.REQUESTED,
        subject=pack,
        by=_actor(by),
        private={"purpose": wanted.purpose} if wanted.purpose else {},
        scope=wanted.sentence,
        asked={name: value for name, value in wanted.document.items() if name != "purpose"},
    )
    pack.request_event = receipt.event_id
    pack.save(update_fields=["request_event"])
    nudge(pack.pk)
    return pack


def ensure_may_have(scope: Scope, reach: Reach) -> None:
    """Refuse a scope that is wider than what the account may read.

    Raises:
        PackNotAllowed: says what would allow it.
    """
    if reach.whole:
        return
    if not reach.projects:
        raise PackNotAllowed(
            "You may read no part of the audit log. A role that reads it in a project would "
            "allow it; the project's administrators give roles."
        )
    if scope.mode == Mode.FULL:
        raise PackNotAllowed(
            "A pack in full mode holds every entry of the log. That is for those who may read "
            "the audit log of every project; an administrator of the portal can allow it."
        )
    if scope.project is None:
        raise PackNotAllowed(
            "A pack over all projects is for those who may read the audit log of every project. Choose "
            "one of those whose log you may read."
        )
    if scope.project not in reach.projects:
        raise PackNotAllowed(
            f"You may not read the audit log of the project {scope.project:.80}. A role that reads it "
            "there would allow it."
        )


def _refuse_unknown(scope: Scope) -> None:
    if scope.project and not Project.objects.filter(slug=scope.project).exists():
        raise PackRefused("There is no such project.", field="project")
    places = Environment.objects.filter(project__slug=scope.project)
    if scope.environment and not places.called([scope.environment]).exists():
        raise PackRefused("The project has no such environment.", field="environment")
    if missing := sorted(set(scope.change_requests or ()) - _there(scope)):
        where = f" in {scope.environment}" if scope.environment else ""
        whose = f"The project {scope.project}" if scope.project else "The portal"
        raise PackRefused(
            f"{whose} has no change request CR-{missing[0]}{where}.", field="change_requests"
        )


def _there(scope: Scope) -> set[int]:
    """Return which of the change requests that it names are where it is about."""
    found = ChangeRequest.objects.filter(number__in=scope.change_requests or ())
    if scope.project:
        found = found.filter(project__slug=scope.project)
    if scope.environment:
        found = found.filter(environment__name__now_or_formerly=scope.environment)
    return set(found.values_list("number", flat=True))


def _refuse_many(by: Any) -> None:
    waiting = Pack.objects.filter(requested_by=by, state__in=["waiting", "building"]).count()
    if waiting >= MOST_WAITING:
        raise PackRefused(
            f"You wait for {waiting} packs already. Ask again when one of them is ready."
        )


def _actor(by: Any) -> Actor:
    actor: Actor = by
    return actor
