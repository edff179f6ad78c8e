"""Derive synced team members from groups and mappings.

The result depends only on what is stored, so repeating or reordering a sync changes nothing.
"""

from collections import defaultdict
from collections.abc import Collection
from typing import Any

from django.db import connection
from django.db.models import Q, QuerySet

from audit.recording.data_subjects import personal_name
from audit.recording.record import record
from catalog.access.delegates import end_orphaned_delegations
from catalog.audit_events import CatalogEvent
from catalog.db.locking import lock_projects
from catalog.grants import sync_grants
from catalog.models import Membership, SyncedTeamMember, Team, User
from integrations.directory.models import DirectoryGroup, DirectoryUser, GroupMapping, SignInGroups
from integrations.sso.models import IdentityProvider

TeamAndUser = tuple[int, int]


def lock_directory() -> None:
    """Serialize changes to groups and mappings until the transaction ends. Take this lock first."""
    with connection.cursor() as cursor:
        cursor.execute("SELECT pg_advisory_xact_lock(hashtext('gatehouse.directory'))")


def lock_users(ids: Collection[int]) -> dict[int, User]:
    """Lock the accounts in primary key order and return them by ID."""
    users = User.objects.select_for_update(no_key=True).filter(pk__in=ids).order_by("pk")
    return {user.pk: user for user in users}


def find_reported_members(provider: IdentityProvider, identifiers: Collection[str]) -> set[int]:
    """Return the IDs of the users whom SCIM or a sign-in reported in one of these groups."""
    groups = provider.directory_groups.filter(
        Q(name__in=identifiers) | Q(external_id__in=identifiers)
    )
    pushed = DirectoryUser.objects.filter(groups__in=groups)
    claimed = SignInGroups.objects.filter(provider=provider, names__overlap=list(identifiers))
    return {*pushed.values_list("user", flat=True), *claimed.values_list("user", flat=True)}


def sync_team_members(user_ids: Collection[int], *, by: User) -> None:
    """Add and remove the users' synced team memberships. Call it after ``lock_directory``."""
    wanted = _find_wanted_members(user_ids)
    synced = SyncedTeamMember.objects.filter(user__in=user_ids)
    members = Team.members.through.objects.filter(user__in=user_ids)
    marked, actual = _get_pairs(synced), _get_pairs(members)
    changed = (wanted ^ marked) | (wanted - actual)
    if not changed:
        return
    users = lock_users({user for _, user in changed})
    locked = Team.objects.select_for_update(no_key=True).filter(pk__in={t for t, _ in changed})
    teams = list(locked.order_by("pk"))
    for team in teams:
        candidates = {user for team_id, user in changed if team_id == team.pk}
        joining = {user for user in candidates if (team.pk, user) in wanted}
        for event, affected in (
            (CatalogEvent.TEAM_MEMBER_ADDED, _add_members(team, joining)),
            (CatalogEvent.TEAM_MEMBER_REMOVED, _remove_members(team, candidates - joining)),
        ):
            for user in (users[pk] for pk in sorted(affected)):
                private = {"person": personal_name(user)}
                record(
                    event, subject=team, by=by, private=private, account=user.pseudonym, synced=True
                )
    roles = Membership.objects.filter(team__in=teams, ended_at=None)
    projects = lock_projects(roles.values_list("project_id", flat=True))
    sync_grants(*projects)
    end_orphaned_delegations(*projects)


def _get_pairs(rows: QuerySet[Any]) -> set[TeamAndUser]:
    return set(rows.values_list("team", "user"))


def _add_members(team: Team, user_ids: set[int]) -> set[int]:
    """Mark the users as synced, and return those who were not members before."""
    manual = set(team.members.filter(pk__in=user_ids).values_list("pk", flat=True))
    SyncedTeamMember.objects.bulk_create(
        [SyncedTeamMember(team=team, user_id=pk, is_also_manual=pk in manual) for pk in user_ids],
        update_conflicts=True,
        unique_fields=["team", "user"],
        update_fields=["is_also_manual"],
    )
    team.members.add(*(user_ids - manual))
    return user_ids - manual


def _remove_members(team: Team, user_ids: set[int]) -> set[int]:
    """Unmark the users, and remove and return those who were not also added manually."""
    marks = team.synced_members.filter(user__in=user_ids)
    leaving = set(marks.filter(is_also_manual=False).values_list("user", flat=True))
    marks.delete()
    team.members.remove(*leaving)
    return leaving


def _find_wanted_members(user_ids: Collection[int]) -> set[TeamAndUser]:
    groups = _find_groups(user_ids)
    mappings = GroupMapping.objects.filter(group__in={group for _, group in groups})
    return {
        (mapping.team_id, user)
        for mapping in mappings.select_related("created_by")
        for user in groups.get((mapping.provider_id, mapping.group), ())
        # The creator may have known of a membership that the provider had not reported yet.
        if user != mapping.created_by_id or mapping.created_by.is_superuser
    }


def _find_groups(user_ids: Collection[int]) -> dict[tuple[int, str], set[int]]:
    """Return the users by provider ID and group identifier.

    For a provisioned user, SCIM decides about the groups that it pushes, because the list from the
    last sign-in may be older.
    """
    groups: dict[tuple[int, str], set[int]] = defaultdict(set)
    entries = DirectoryUser.objects.managed().filter(user__in=user_ids)
    is_active: dict[tuple[int, int], bool] = {}
    for provider, user, active, *identifiers in entries.values_list(
        "provider", "user", "is_active", "groups__name", "groups__external_id"
    ):
        is_active[provider, user] = active
        for identifier in filter(None, identifiers if active else ()):
            groups[provider, identifier].add(user)
    claims = list(SignInGroups.objects.filter(user__in=user_ids))
    names = {name for claim in claims for name in claim.names}
    pushed = {
        (group.provider_id, identifier)
        for group in DirectoryGroup.objects.filter(Q(name__in=names) | Q(external_id__in=names))
        for identifier in group.identifiers
    }
    for claim in claims:
        status = is_active.get((claim.provider_id, claim.user_id))
        for key in ((claim.provider_id, name) for name in claim.names):
            if status is None or (status and key not in pushed):
                groups[key].add(claim.user_id)
    return groups
