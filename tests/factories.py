"""Test data factories. They call the real actions and share one set of sample users (``SAMPLE_USERS``)."""

import hashlib
from datetime import timedelta

from django.utils import timezone

from catalog.actions.create_environment import create_environment
from catalog.actions.create_project import create_project
from catalog.actions.create_service_account import create_service_account
from catalog.actions.create_user import create_user
from catalog.actions.grant_membership import grant_membership
from catalog.actions.issue_token import issue_token
from catalog.actions.register_artifact_version import register_artifact_version
from catalog.models import Project, Role, ServiceAccount, TokenScope, User, get_system_user
from common.db.compiled_query import compiled_query
from releases.actions.create_policy import create_policy
from releases.actions.publish_policy import publish_policy
from releases.actions.save_policy_version import save_policy_version
from releases.models import Policy, PolicyVersion

PASSWORD = "three-quiet-harbours"

SAMPLE_USERS = {
    # username: (full name, role in a staffed project)
    "priya": ("Priya Raman", "release-manager"),
    "tom": ("Tom Becker", "developer"),
    "sofia": ("Sofia Marino", "security"),
    "rashid": ("Rashid Haddad", "risk"),
    "ines": ("Inês Duarte", "product-owner"),
    "audrey": ("Audrey Lefèvre", "auditor"),
    "oskar": ("Oskar Lind", "project-admin"),
    "vera": ("Vera Novak", "viewer"),
    "olga": ("Olga Petrova", ""),  # an outsider: no role anywhere
}


@compiled_query()
def _find_users(username: str):
    return User.objects.filter(username=username)


def admin() -> User:
    """Get or create the superuser."""
    user = next(iter(_find_users("admin")), None)
    return user or create_user(
        username="admin",
        full_name="Admin",
        email="admin@example.com",
        password=PASSWORD,
        is_superuser=True,
        by=get_system_user(),
    )


def person(username: str) -> User:
    """Get or create a user, without assigning a role."""
    user = next(iter(_find_users(username)), None)
    full_name = SAMPLE_USERS.get(username, (username.title(), ""))[0]
    return user or create_user(
        username=username,
        full_name=full_name,
        email=f"{username}@example.com",
        password=PASSWORD,
        by=admin(),
    )


def project(slug: str = "payments", *, risk_tier: str = "high", environments=None) -> Project:
    """A project with staging (1) and production (2); ``environments`` is a list of (name, tier)."""
    new_project = create_project(
        slug=slug, name=slug.replace("-", " ").title(), risk_tier=risk_tier, by=admin()
    )
    path = [("staging", "staging"), ("production", "production")]
    for name, tier in path if environments is None else environments:
        create_environment(new_project, name=name, tier=tier, by=admin())
    return new_project


def member(username: str, project: Project, role: str = "", **limits) -> User:
    """Assign a role in the project to a user. The default is the user's role in ``SAMPLE_USERS``."""
    user = person(username)
    role = Role.objects.get(slug=role or SAMPLE_USERS[username][1])
    grant_membership(project, role=role, user=user, by=admin(), **limits)
    return user


def staffed_project(slug: str = "payments", **options) -> Project:
    """Create a project in which each user in ``SAMPLE_USERS`` has their role."""
    new_project = project(slug, **options)
    for username, (_, role) in SAMPLE_USERS.items():
        if role:
            member(username, new_project)
    return new_project


def service_account(
    project: Project, username: str = "payments-ci", role: str = "ci"
) -> ServiceAccount:
    """Create a service account with a role in the project. Pass its ``.user`` to actions."""
    account = create_service_account(project, username=username, by=admin())
    if role:
        role = Role.objects.get(slug=role)
        grant_membership(project, role=role, user=account.user, by=admin())
    return account


def token(account: User, scopes=None, days: float = 30) -> str:
    """Issue a bearer token for the account, by default with every scope that it can have."""
    can_approve = account.is_person
    all_scopes = [s for s in TokenScope.values if can_approve or s != TokenScope.APPROVE]
    _, plain = issue_token(
        account,
        name="tests",
        scopes=all_scopes if scopes is None else scopes,
        expires_at=timezone.now() + timedelta(days=days),
        by=get_system_user(),
    )
    return plain


def policy(name: str, document: dict) -> PolicyVersion:
    """Publish the document as the next version of a policy, which is created if it is missing."""
    by = admin()
    row = Policy.objects.filter(name=name).first() or create_policy(name=name, by=by)
    return publish_policy(save_policy_version(row, document=document, by=by), by=by)


def digest(text: str) -> str:
    """Return the SHA-256 digest of the text."""
    return f"sha256:{hashlib.sha256(text.encode()).hexdigest()}"


def version(project: Project, artifact="payments-api", version="1.0.0", *, by=None, **fields):
    """Register a container image version whose author is not in ``SAMPLE_USERS``."""
    facts = {
        "kind": "image",
        "digest": digest(f"{artifact}:{version}"),
        "uri": f"registry.example.com/{artifact}",
        "repository": f"https://git.example.com/{project.slug}/{artifact}",
        "commit": digest(f"{artifact} {version}")[-40:],
        "authors": [{"name": "Wanda Wood", "email": "wanda@example.com"}],
        "build_url": "https://ci.example.com/builds/1",
    }
    facts.update(fields)
    registered, _ = register_artifact_version(
        project, artifact=artifact, version=version, by=by or admin(), **facts
    )
    return registered
