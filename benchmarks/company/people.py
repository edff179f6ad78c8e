"""Add ten people and one CI account per project, with teams, roles, sessions and tokens."""

from collections.abc import Iterable
from dataclasses import dataclass, field
from datetime import timedelta
from functools import cache
from typing import Final

from django.contrib.auth import BACKEND_SESSION_KEY, HASH_SESSION_KEY, SESSION_KEY
from django.contrib.sessions.backends.cached_db import SessionStore
from django.contrib.sessions.models import Session
from django.db import connection, transaction
from django.utils import timezone
from django.utils.crypto import get_random_string

from catalog.accounts.tokens import generate_token
from catalog.grants import ENVIRONMENT_GRANTS, PROJECT_GRANTS
from catalog.models import (
    ApiToken,
    Membership,
    Project,
    Role,
    ServiceAccount,
    Team,
    TokenScope,
    User,
    UserKind,
)

_DEVELOPERS_PER_TEAM, _PROJECTS_PER_TEAM = 9, 3
_PROJECTS_PER_DEPARTMENT, _VIEWERS_PER_DEPARTMENT, _REVIEWERS_PER_DEPARTMENT = 20, 16, 3

# The copied requests wait for a security approval, so they belong in the reviewers' inboxes.
_FILL_INBOXES_SQL: Final = """
UPDATE releases_changerequest cr SET waiting_for = cr.waiting_for || ARRAY(
    SELECT tm.user_id FROM catalog_membership m
    JOIN catalog_role r ON r.id = m.role_id AND r.slug = 'security'
    JOIN catalog_team_members tm ON tm.team_id = m.team_id
    WHERE m.project_id = cr.project_id)
WHERE cr.state = 'awaiting_approval'
"""


@dataclass
class Account:
    """A person or CI account, with its credentials and the projects in which it has a role."""

    user: User
    services: list[Service] = field(default_factory=list, repr=False)
    token: str = ""
    session: str = ""


@dataclass
class Service:
    """A project, its CI account and its people by role."""

    project: Project
    ci: Account
    members: dict[str, list[Account]] = field(default_factory=dict)


@dataclass(frozen=True)
class Company:
    """All projects and people."""

    services: list[Service]
    people: list[Account]


@cache
@transaction.atomic
def create_company() -> Company:
    """Insert the rows in bulk, without audit events. Later calls return the same company."""
    admin = User.objects.get(username="admin")
    projects = Project.objects.filter(slug__startswith="service-").order_by("pk")
    robots = _create_accounts((f"{project.slug}-ci" for project in projects), UserKind.SERVICE)
    services = [Service(project, ci) for project, ci in zip(projects, robots, strict=True)]
    ServiceAccount.objects.bulk_create(
        ServiceAccount(user=each.ci.user, project=each.project, created_by=admin)
        for each in services
    )
    ci_role = Role.objects.get(slug="ci")
    Membership.objects.bulk_create(
        Membership(user=each.ci.user, project=each.project, role=ci_role, created_by=admin)
        for each in services
    )
    people = _create_teams(services, admin)
    _issue_credentials([*people, *robots], admin)
    # `sync_grants` would also queue a new evaluation of every copied request.
    parameters = {"projects": [project.pk for project in projects], "now": timezone.now()}
    with connection.cursor() as cursor:
        for grants in (PROJECT_GRANTS, ENVIRONMENT_GRANTS):
            cursor.execute(grants.sync_sql, {**grants.parameters, **parameters})
        cursor.execute(_FILL_INBOXES_SQL)
    return Company(services, people)


def _plan_teams(services: list[Service]) -> Iterable[tuple[str, int, list[Service]]]:
    """Yield the role, size and projects of each team."""
    for start in range(len(services)):
        yield "developer", _DEVELOPERS_PER_TEAM, (services * 2)[start : start + _PROJECTS_PER_TEAM]
    starts = range(0, len(services), _PROJECTS_PER_DEPARTMENT)
    for start in starts:
        department = services[start : start + _PROJECTS_PER_DEPARTMENT]
        yield "viewer", _VIEWERS_PER_DEPARTMENT, department
        yield "security", _REVIEWERS_PER_DEPARTMENT, department
    yield "auditor", len(starts), services


def _create_teams(services: list[Service], admin: User) -> list[Account]:
    plan = list(_plan_teams(services))
    count = sum(size for _, size, _ in plan)
    people = _create_accounts((f"person{number}" for number in range(count)), UserKind.PERSON)
    teams = Team.objects.bulk_create(
        Team(slug=f"{role}-{number}", name=f"{role.title()} {number}")
        for number, (role, _, _) in enumerate(plan)
    )
    roles = Role.objects.in_bulk(field_name="slug")
    unassigned, links, memberships = iter(people), [], []
    for team, (role, size, scope) in zip(teams, plan, strict=True):
        members = [next(unassigned) for _ in range(size)]
        for member in members:
            member.services = scope
            links.append(Team.members.through(team_id=team.pk, user_id=member.user.pk))
        for service in scope:
            service.members.setdefault(role, []).extend(members)
            memberships.append(
                Membership(team=team, project=service.project, role=roles[role], created_by=admin)
            )
    Team.members.through.objects.bulk_create(links)
    Membership.objects.bulk_create(memberships)
    return people


def _create_accounts(names: Iterable[str], kind: UserKind) -> list[Account]:
    users = (
        User(
            username=name, full_name=name.title(), kind=kind, password="!",
            email=f"{name}@example.com" if kind == UserKind.PERSON else "",
        )
        for name in names
    )  # fmt: skip
    return [Account(user) for user in User.objects.bulk_create(users, batch_size=1000)]


def _issue_credentials(accounts: list[Account], admin: User) -> None:
    tokens, sessions = [], []
    store, expiry = SessionStore(), timezone.now() + timedelta(days=1)
    for account in accounts:
        user = account.user
        account.token, prefix, digest = generate_token()
        scopes = [scope for scope in TokenScope if user.is_person or scope != TokenScope.APPROVE]
        tokens.append(
            ApiToken(
                user=user, name="benchmark", prefix=prefix, digest=digest, scopes=scopes,
                expires_at=expiry, created_by=admin,
            )
        )  # fmt: skip
        if user.is_person:
            account.session = get_random_string(32).lower()
            data = {
                SESSION_KEY: str(user.pk),
                BACKEND_SESSION_KEY: "django.contrib.auth.backends.ModelBackend",
                HASH_SESSION_KEY: user.get_session_auth_hash(),
            }
            sessions.append(Session(account.session, store.encode(data), expiry))
    ApiToken.objects.bulk_create(tokens, batch_size=1000)
    Session.objects.bulk_create(sessions, batch_size=1000)
