"""Map a provider's groups to teams and project roles."""

import hashlib
from collections.abc import Collection
from inspect import unwrap

from django.utils.text import slugify

from audit.recording.record import record
from catalog.actions.create_team import create_team
from catalog.actions.grant_membership import grant_membership
from catalog.db.locking import lock_row
from catalog.db.validation import check_fields, reject_duplicates
from catalog.errors import Conflict, NotFound, NotPermitted
from catalog.models import Environment, Membership, Project, Role, Team, User, get_system_user
from catalog.permissions import (
    GlobalPermission,
    Permission,
    is_administrator,
    require_global_permission,
    require_permission,
)
from catalog.protection.access import find_team_control
from catalog.protection.review import require_second_approver, reviewed_action
from common.governance import Safeguard, governed
from integrations.directory.audit_events import DirectoryEvent
from integrations.directory.models import GroupMapping
from integrations.directory.team_sync import (
    find_reported_members,
    lock_directory,
    lock_users,
    sync_team_members,
)
from integrations.sso.models import IdentityProvider


@governed(Safeguard.SECOND_PERSON)
@reviewed_action("map_group_to_team")
def map_group_to_team(
    provider: IdentityProvider, *, group: str, team: Team, by: User
) -> GroupMapping:
    """Keep the group's current and future members in the team.

    Raises:
        NotPermitted: without the global permission ``manage_people``, or for the user's own group.
        InvalidInput: the group name is invalid.
        AlreadyExists: the group is already mapped to the team.
        ApprovalRequired: the change needs a second person and was saved as a proposal.
    """
    lock_directory()
    require_global_permission(GlobalPermission.MANAGE_USERS, by)
    mapping = GroupMapping(provider=provider, group=group, created_by=by)
    members = _check_group(mapping)
    mapping.team = lock_row(team)
    mapping.team.require_not_retired()
    _review(mapping, members, is_removal=False)
    _create(mapping, members)
    return mapping


@governed(Safeguard.SECOND_PERSON)
@reviewed_action("map_group_to_role")
def map_group_to_role(
    project: Project,
    *,
    provider: IdentityProvider,
    group: str,
    role: Role,
    environments: Collection[Environment] = (),
    by: User,
) -> Membership:
    """Assign a role to the team that mirrors the group, and create that team if needed.

    Access reviews, approval rules and the review of role changes then treat the group like any team.

    Raises:
        NotPermitted: without ``manage_members`` in the project, or for the user's own group.
        InvalidInput: the group name is invalid, or the role cannot be limited to the environments.
        AlreadyExists: the group already has the role.
        ApprovalRequired: the change needs a second person and was saved as a proposal.
    """
    lock_directory()
    require_permission(Permission.MANAGE_MEMBERS, by, project)
    mapping = GroupMapping(provider=provider, group=group, created_team=True, created_by=by)
    members = _check_group(mapping)
    if existing := provider.group_mappings.filter(group=group, created_team=True).first():
        mapping = existing
    else:
        mapping.team = _create_group_team(provider, group)
        _create(mapping, members)
    membership: Membership = unwrap(grant_membership)(
        project, role=role, team=mapping.team, environments=environments, by=by
    )
    return membership


@governed(Safeguard.SECOND_PERSON)
@reviewed_action("delete_group_mapping")
def delete_group_mapping(mapping: GroupMapping, *, by: User) -> None:
    """Delete the mapping, and remove the team members that only it granted.

    Raises:
        NotPermitted: without the global permission ``manage_people``.
        NotFound: the mapping was already deleted.
        ApprovalRequired: the change needs a second person and was saved as a proposal.
    """
    lock_directory()
    require_global_permission(GlobalPermission.MANAGE_USERS, by)
    stored = GroupMapping.objects.filter(pk=mapping.pk)
    if not stored.exists():
        raise NotFound("This mapping has already been removed.")
    members = set(lock_users(list(mapping.team.synced_members.values_list("user", flat=True))))
    mapping.team = lock_row(mapping.team)
    _review(mapping, set(), is_removal=True)
    stored.delete()
    _apply(DirectoryEvent.MAPPING_DELETED, mapping, members, by=by)


def _check_group(mapping: GroupMapping) -> set[int]:
    """Validate the group, and lock and return its known members."""
    check_fields(mapping, "group")
    members = find_reported_members(mapping.provider, [mapping.group])
    if mapping.created_by_id in members and not is_administrator(mapping.created_by):
        raise NotPermitted(
            f"You cannot map the group {mapping.group} because you are a member of it. Ask another "
            "user with the same permission."
        )
    return set(lock_users(members))


def _review(mapping: GroupMapping, members: set[int], *, is_removal: bool) -> None:
    affected, roles = find_team_control(mapping.team)
    if not affected:
        return
    # The members are not listed: they change while the proposal waits, and after it is approved.
    state = {
        "identity provider": f"{mapping.provider.slug} ({mapping.provider.issuer})",
        "group": mapping.group,
        "team": mapping.team.slug,
        "roles": roles,
    }
    verb = "Remove a group mapping from" if is_removal else "Map a group to"
    require_second_approver(
        summary=f"{verb} the team {mapping.team.slug}",
        before=state if is_removal else {},
        after={} if is_removal else state,
        permission=GlobalPermission.MANAGE_USERS,
        environments=affected,
        subjects=User.objects.filter(pk__in=members),
    )


def _create_group_team(provider: IdentityProvider, group: str) -> Team:
    """Create the team under a slug that is the same when an approved proposal is replayed."""
    digest = hashlib.sha256(f"{provider.slug}/{group}".encode()).hexdigest()[:6]
    words = slugify(group.replace("/", "-")).replace("_", "-")[:40].strip("-")
    slug = base = "-".join(filter(None, ("group", words, digest)))
    number = 1
    while Team.objects.filter(slug=slug).exists():
        number += 1
        slug = f"{base}-{number}"
    team: Team = unwrap(create_team)(slug=slug, name=group[:100], by=get_system_user())
    if find_team_control(team)[0]:
        raise Conflict(
            f"An approval rule already names the team {slug}. Create that team and map the group "
            "to it instead."
        )
    return team


def _create(mapping: GroupMapping, members: set[int]) -> None:
    with reject_duplicates("group", f"This group is already mapped to {mapping.team.slug}."):
        mapping.save(force_insert=True)
    _apply(DirectoryEvent.MAPPING_CREATED, mapping, members, by=mapping.created_by)


def _apply(event: DirectoryEvent, mapping: GroupMapping, members: set[int], *, by: User) -> None:
    team = mapping.team
    team.directory_groups = sorted(map(str, team.group_mappings.select_related("provider")))
    team.save(update_fields=["directory_groups"])
    record(event, subject=team, by=by, provider=mapping.provider.slug, group=mapping.group)
    sync_team_members(members, by=by)
