"""Project memberships. No action edits one, so a changed membership is replaced."""

from collections.abc import Callable
from functools import partial
from typing import Any

from django.db import transaction
from django.utils import timezone

from catalog.actions.end_membership import end_membership
from catalog.actions.grant_membership import grant_membership
from catalog.errors import DomainError, InvalidState
from catalog.models import Membership, Role, Team, User
from catalog.permissions import Permission, is_administrator
from catalog.protection.errors import ApprovalRequired
from catalog.protection.proposal_context import dry_run
from common.db.nesting import call_nested
from portal.configuration.run import Change, Run
from portal.configuration.schema import Entry
from portal.configuration.state import ProjectState, describe_membership, format_time, without_empty
from portal.configuration.steps.shared import UNKNOWN_USER


class _ReplacementNeedsApproval(InvalidState):
    """The old membership would end long before the new one starts."""


def apply_members(run: Run, state: ProjectState, project: Entry) -> set[Membership]:
    """Assign the listed roles, and return the stored memberships that the file lists."""
    stored = {_name(state, describe_membership(row)): row for row in state.memberships}
    listed = set()
    for entry in project.get_children("members"):
        if ("user" in entry.values) == ("team" in entry.values):
            run.source.reject(entry.path, "Specify either a user or a team.")
            continue
        row = stored.get(_name(state, entry.values))
        if row:
            listed.add(row)
        _apply_member(run, state, project, entry, row)
    return listed


def remove_unlisted_members(
    run: Run, state: ProjectState, project: Entry, listed: set[Membership], *, is_new: bool
) -> None:
    """End the memberships that the file omits, if asked to, but never lock the caller out.

    Creating a project gives the creator a role. An administrator does not need it, so it ends too.
    """
    if "members" not in project.children:
        return
    path = (*project.path, "members")
    for row in state.memberships:
        if row in listed:
            continue
        before = describe_membership(row)
        name = _name(state, before)
        if _is_needed_by(row, run.user):
            run.warn(
                path, f"The membership {name} is not in the file. It is kept because it is yours."
            )
        elif is_new:
            call_nested(partial(end_membership, row, by=run.user))
        elif run.should_remove(path, f"The membership {name}"):
            change = Change("remove", "membership", name, path, _get_limits(before))
            run.perform(change, partial(end_membership, row, by=run.user))


def _apply_member(
    run: Run, state: ProjectState, project: Entry, entry: Entry, row: Membership | None
) -> None:
    environments = {
        name: state.find_environment(name) for name in entry.values.get("environments", ())
    }
    expires_at = entry.values.get("expires_at")
    before = _get_limits(describe_membership(row)) if row else {}
    names = sorted({found.name if found else name for name, found in environments.items()})
    after = without_empty({"environments": names, "expires_at": format_time(expires_at)})
    if row and before == after:
        return
    if row is None and expires_at and expires_at <= timezone.now():
        run.warn((*entry.path, "expires_at"), "The membership has expired, and is skipped.")
        return
    for name, found in environments.items():
        if found is None or found.retired_at:
            message = f"The project has no environment {name!r} in use."
            declared = project.children.get("environments", [])
            run.reject_reference((*entry.path, "environments"), message, declared, "name", name)
    grantee = _find_grantee(run, project, entry)
    role = run.find(Role.objects.all(), "slug", entry["role"], (*entry.path, "role"))
    if role is None or not grantee or None in environments.values():
        return
    limited_to = sorted(
        {found for found in environments.values() if found}, key=lambda found: found.pk
    )
    grant = partial(
        grant_membership, state.project, role=role, **grantee, environments=limited_to,
        expires_at=expires_at, by=run.user,
    )  # fmt: skip
    name = _name(state, entry.values)
    if row is None:
        run.perform(Change("create", "membership", name, entry.path, after=after), grant)
    elif run.prune and _needs_approval(row, grant, run.user):
        run.perform(
            Change("remove", "membership", name, entry.path, before),
            partial(end_membership, row, by=run.user),
        )
        run.perform(Change("create", "membership", name, entry.path, after=after), grant)
    else:
        change = Change("update", "membership", name, entry.path, before, after)
        run.perform(change, partial(_replace, row, grant, run.user))


def _find_grantee(run: Run, project: Entry, entry: Entry) -> dict[str, Any]:
    if "team" in entry.values:
        team = run.find(Team.objects.all(), "slug", entry["team"], (*entry.path, "team"))
        return {"team": team} if team else {}
    user = User.objects.filter(username=entry["user"]).first()
    if user is None:
        declared = project.children.get("service_accounts", [])
        message = UNKNOWN_USER.format(entry["user"])
        run.reject_reference((*entry.path, "user"), message, declared, "username", entry["user"])
    return {"user": user} if user and not run.skip_deactivated(entry.path, user) else {}


def _replace(old: Membership, grant: Callable[[], Membership], by: User) -> None:
    end_membership(old, by=by)
    try:
        grant()
    except ApprovalRequired:
        raise _ReplacementNeedsApproval(
            "The new membership needs a second person, and can be proposed only after the current "
            "one has ended. Use --prune to end it now."
        ) from None


def _needs_approval(old: Membership, grant: Callable[[], Membership], by: User) -> bool:
    """Try the replacement, and roll it back."""
    try:
        with transaction.atomic(), dry_run():
            call_nested(partial(_replace, old, grant, by))
            transaction.set_rollback(True)
    except DomainError as error:
        return isinstance(error, _ReplacementNeedsApproval)
    return False


def _is_needed_by(membership: Membership, user: User) -> bool:
    if (
        is_administrator(user)
        or Permission.MANAGE_MEMBERS.codename not in membership.role.permissions
    ):
        return False
    return membership.includes(user)


def _get_limits(values: dict[str, Any]) -> dict[str, Any]:
    return {key: values[key] for key in ("environments", "expires_at") if key in values}


def _name(state: ProjectState, values: dict[str, Any]) -> str:
    member = f"team {values['team']}" if "team" in values else values["user"]
    return f"{state.project.slug}/{values['role']} for {member}"
