"""Which grants of access could weaken a protected environment. Revoking access never does."""

from collections.abc import Collection, Iterable, Mapping
from typing import Any, Final

from django.db.models import Q

from audit.entries.timestamps import format_utc
from catalog.db.locking import lock_projects
from catalog.models import (
    Deputy,
    Environment,
    Membership,
    Project,
    Role,
    Team,
    User,
)
from catalog.permissions import (
    ENVIRONMENT_PERMISSIONS,
    PROJECT_PERMISSIONS,
    GlobalPermission,
    Permission,
    ReservedPermission,
    get_permitted_environment_ids,
    has_permission,
)
from catalog.protection.review import require_second_approver
from catalog.protection.rules import load_rule_source

# A new permission is sensitive until it is listed here.
_ROUTINE_PERMISSIONS: Final = {
    Permission.VIEW_PROJECT,
    Permission.VIEW_AUDIT,
    Permission.REGISTER_ARTIFACT,
    Permission.ADD_EVIDENCE,
    Permission.EDIT_MODEL_CARD,
    Permission.CREATE_RELEASE,
    Permission.SUBMIT_CHANGE,
}
_SENSITIVE_PROJECT_PERMISSIONS: Final = {
    permission.codename for permission in PROJECT_PERMISSIONS - _ROUTINE_PERMISSIONS
}
_SENSITIVE_ENVIRONMENT_PERMISSIONS: Final = {
    permission.codename for permission in ENVIRONMENT_PERMISSIONS - _ROUTINE_PERMISSIONS
}


def _affected_by_role(
    project: Project, role: Role, limited_to: Collection[Environment]
) -> list[Environment]:
    """Return the protected environments over which the role gives control."""
    protected = list(project.environments.protected())
    if _SENSITIVE_PROJECT_PERMISSIONS.intersection(role.permissions):
        return protected
    in_scope = [
        environment for environment in protected if not limited_to or environment in limited_to
    ]
    if not in_scope or _SENSITIVE_ENVIRONMENT_PERMISSIONS.intersection(role.permissions):
        return in_scope
    return load_rule_source().filter_by_approver_group(in_scope, role=role.slug)


def role_needs_review(project: Project, role: Role) -> bool:
    """Return whether granting the role in all environments would need a second person now."""
    return bool(_affected_by_role(project, role, ()))


def _lock_active_memberships(condition: Q) -> list[Membership]:
    """Return the memberships, with their projects locked so that protection cannot start meanwhile."""
    memberships = Membership.objects.active().filter(condition)
    lock_projects(memberships.values_list("project_id", flat=True))
    relevant = memberships.filter(project__environments__protected=True).distinct()
    return list(relevant.select_related("project", "role").prefetch_related("environments"))


def _affected_by_memberships(memberships: Iterable[Membership]) -> list[Environment]:
    return [
        environment
        for membership in memberships
        for environment in _affected_by_role(
            membership.project, membership.role, list(membership.environments.all())
        )
    ]


def _describe_roles(memberships: Iterable[Membership]) -> list[str]:
    """Name the roles but not the projects, which the reviewer may not be allowed to see."""
    return sorted({membership.role.slug for membership in memberships})


def review_role_grant(
    membership: Membership,
    *,
    summary: str,
    details: Mapping[str, Any],
    grantees: Iterable[User],
    also_affects: Iterable[Environment] = (),
    consenting: Iterable[User] = (),
) -> bool:
    """Require a second person if the saved membership gives control over a protected environment.

    Returns whether a second person has approved it.
    """
    role, limited_to = membership.role, list(membership.environments.all())
    if affected := [*_affected_by_role(membership.project, role, limited_to), *also_affects]:
        require_second_approver(
            summary=summary,
            before={},
            after={
                **details,
                "role": role.slug,
                "permissions": role.permissions,
                "environments": sorted(environment.name for environment in limited_to) or "all",
            },
            permission=Permission.MANAGE_MEMBERS,
            project=membership.project,
            environments=affected,
            subjects=grantees,
            consenting=consenting,
        )
    return bool(affected)


def review_delegate(delegation: Deputy) -> None:
    """Require a second person if the delegate gains control over a protected environment.

    Whichever role is delegated, a delegate can act for an approver whom a rule names in person or by team.
    The absent person and someone who manages members are two people, whichever of them proposes it.
    """
    absence, membership = delegation.absence, delegation.stands_for
    approves_in = get_permitted_environment_ids(absence.person, Permission.APPROVE_CHANGE)
    consenting = [absence.person]
    if delegation.named_by_id == absence.person_id:
        is_manager = has_permission(
            delegation.person, Permission.MANAGE_MEMBERS, membership.project
        )
        consenting = [delegation.person] if is_manager else []
    review_role_grant(
        membership,
        summary=f"Name a delegate for the role {membership.role.slug} in {membership.project.slug}",
        details={
            "delegate": delegation.person.username,
            "acts for": absence.person.username,
            "from": format_utc(absence.starts_at),
            "until": format_utc(absence.ends_at),
        },
        grantees=[delegation.person, absence.person],
        also_affects=membership.project.environments.protected().filter(pk__in=approves_in),
        consenting=consenting,
    )


def find_team_control(team: Team) -> tuple[list[Environment], list[str]]:
    """Return the protected environments that the team's members control, and the team's roles there."""
    memberships = _lock_active_memberships(Q(team=team))
    protected = list(Environment.objects.protected().select_related("project"))
    naming_team = load_rule_source().filter_by_approver_group(protected, team=team.slug)
    return [*_affected_by_memberships(memberships), *naming_team], _describe_roles(memberships)


def find_controlled_environments(users: Iterable[User]) -> list[Environment]:
    """Return the protected environments that the users' roles control, even if they are deactivated."""
    teams = Team.objects.filter(members__in=users)
    return _affected_by_memberships(_lock_active_memberships(Q(user__in=users) | Q(team__in=teams)))


def review_team_member(team: Team, person: User) -> None:
    """Require a second person if the team has a sensitive role, or an approval rule names it."""
    affected, roles = find_team_control(team)
    if affected:
        require_second_approver(
            summary=f"Add a member to the team {team.slug}",
            before={},
            after={"team": team.slug, "user": person.username, "roles": roles},
            permission=GlobalPermission.MANAGE_USERS,
            environments=affected,
            subjects=[person],
        )


def review_role_permissions(role: Role, before: list[str], holders: Iterable[User]) -> None:
    """Require a second person if the role gains a sensitive permission in a protected environment."""
    added = set(role.permissions).difference(before) & (
        _SENSITIVE_PROJECT_PERMISSIONS | _SENSITIVE_ENVIRONMENT_PERMISSIONS
    )
    if not added:
        return
    memberships = _lock_active_memberships(Q(role=role))
    for membership in memberships:
        membership.role = role
    if affected := _affected_by_memberships(memberships):
        require_second_approver(
            summary=f"Add permissions to the role {role.slug}",
            before={"permissions": dict.fromkeys(before, "granted")},
            after={"permissions": dict.fromkeys(role.permissions, "granted")},
            permission=GlobalPermission.MANAGE_USERS,
            environments=affected,
            subjects=holders,
        )


def review_reactivation(person: User, *, by: User) -> None:
    """Require a second person if the account would regain control over a protected environment."""
    if person.is_superuser and review_new_superuser(person, "Reactivate a superuser", by=by):
        return  # a superuser qualifies to review the roles too
    memberships = _lock_active_memberships(Q(user=person) | Q(team__members=person))
    if affected := _affected_by_memberships(memberships):
        require_second_approver(
            summary="Reactivate an account",
            before={},
            after={"user": person.username, "roles": _describe_roles(memberships)},
            permission=GlobalPermission.MANAGE_USERS,
            environments=affected,
            subjects=[person],
        )


def review_new_superuser(person: User, summary: str, *, by: User) -> bool:
    """Require another superuser's approval if there is one, and return whether there is.

    One who cannot approve because of a delegation still counts, or a delegation would avoid the review.
    """
    others = User.objects.filter(is_superuser=True, is_active=True).exclude(pk=by.pk)
    if not (by.is_person and others.exists()):
        return False
    require_second_approver(
        summary=summary,
        before={},
        after={"superuser": person.username, "email": person.email or None},
        permission=ReservedPermission.SUPERUSER,
        subjects=[person],
    )
    return True
