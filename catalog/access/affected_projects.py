"""Find the projects that a change to a user, team or role affects."""

from django.db.models import Q, QuerySet

from catalog.models import Membership, Project, Role, Team, User
from catalog.workers.enqueue import REEVALUATE_PROJECT_TASK, enqueue_task


def get_user_project_ids(account: User) -> QuerySet[Membership, int]:
    """Return the IDs of the projects where the account has a role, directly or through a team."""
    condition = Q(user=account) | Q(team__members=account)
    return _get_project_ids(Membership.objects.filter(condition, ended_at=None))


def reevaluate_user_projects(account: User) -> None:
    """Re-evaluate open requests in the account's projects, where eligible approvers may have changed."""
    for project_id in get_user_project_ids(account):
        enqueue_task(REEVALUATE_PROJECT_TASK, project_id)


def reevaluate_authorship(account: User) -> None:
    """Re-evaluate the change requests that adding or removing an identity can affect.

    Bots and former employees author commits in projects where they have no role, so this includes
    every project with a blocked request, or a waiting one with an unknown author.
    """
    is_waiting = Q(
        change_requests__state="awaiting_approval", change_requests__unknown_authors__contains=[{}]
    )
    blocked = Project.objects.filter(Q(change_requests__state="blocked") | is_waiting).values_list(
        "pk", flat=True
    )
    for project_id in sorted({*get_user_project_ids(account), *blocked.distinct()}):
        enqueue_task(REEVALUATE_PROJECT_TASK, project_id)


def get_team_project_ids(team: Team) -> QuerySet[Membership, int]:
    """Return the IDs of the projects where the team has a role."""
    return _get_project_ids(Membership.objects.filter(team=team, ended_at=None))


def get_role_project_ids(role: Role) -> QuerySet[Membership, int]:
    """Return the IDs of the projects where the role is assigned."""
    return _get_project_ids(Membership.objects.filter(role=role, ended_at=None))


def get_users_with_role(role: Role) -> QuerySet[User]:
    """Return the users who have the role in any project, directly or through a team."""
    direct = Q(memberships__role=role, memberships__ended_at=None)
    by_team = Q(teams__memberships__role=role, teams__memberships__ended_at=None)
    return User.objects.filter(direct | by_team)


def _get_project_ids(memberships: QuerySet[Membership]) -> QuerySet[Membership, int]:
    return memberships.values_list("project_id", flat=True).distinct()
