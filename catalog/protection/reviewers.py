"""Who can be the second person for a configuration change. ``reviewer_sql`` has the same rules in SQL."""

from collections.abc import Iterable
from functools import reduce
from operator import or_

from django.contrib.auth.backends import ModelBackend
from django.db.models import Count, Q, QuerySet
from django.utils import timezone

from audit.recording.origin import get_request_origin
from catalog.access.delegations import Delegations, load_open_delegations
from catalog.access.involvement import Involvement
from catalog.access.issuers import find_issuers
from catalog.models import (
    ApiToken,
    ConfigChange,
    Environment,
    EnvironmentUserObjectPermission,
    ProjectUserObjectPermission,
    ServiceAccount,
    TokenScope,
    User,
    UserKind,
)
from catalog.permissions import PROJECT_PERMISSIONS, GlobalPermission, Permission


def find_authors(proposer: User) -> set[int]:
    """Return the proposer, the users who control the credentials in use, and their delegates."""
    return _with_delegations(find_controllers(proposer))


def find_controllers(proposer: User) -> set[int]:
    """Return the proposer, and the users who control the credentials in use."""
    authors = {proposer.pk, *find_issuers(proposer.confirmation_ids).values()}
    if get_request_origin().token is not None or not proposer.is_person:
        authors.update(ApiToken.objects.filter(user=proposer).values_list("created_by", flat=True))
        authors.update(
            ServiceAccount.objects.filter(user=proposer).values_list("created_by", flat=True)
        )
    return authors


def _with_delegations(user_ids: set[int], delegations: Delegations | None = None) -> set[int]:
    """Add the absent users that these users stand in for, and every delegate of either group."""
    delegations, now = delegations or load_open_delegations(), timezone.now()
    principals = user_ids.union(*(delegations.principals_of(user, now) for user in user_ids))
    involvement = Involvement(delegations=delegations).including(principals, "proposed this change")
    return involvement.get_involved(now)


def _current_authors(change: ConfigChange) -> set[int]:
    authors = _with_delegations({change.proposed_by_id, *change.author_ids})
    return authors.difference(change.consenting_ids)


def find_qualified_users(change: ConfigChange) -> QuerySet[User]:
    """Return the people who can review the change for any affected project, including its proposer."""
    return reduce(or_, _find_reviewer_groups(change))


def _find_reviewer_groups(change: ConfigChange) -> list[QuerySet[User]]:
    """Return the groups that each give one approval. Projects that share a destination have one each."""
    environments = list(change.environments.all())
    if change.project_id or not environments or change.permission != Permission.MANAGE_PROJECT:
        return [_find_qualified(change, environments)]
    return [
        _find_qualified(change, [row for row in environments if row.project_id == project_id])
        for project_id in {row.project_id for row in environments}
    ]


def find_missing_groups(change: ConfigChange) -> list[QuerySet[User]]:
    """Return the groups without an approval. An approval counts only while its user could give it."""
    approvers = (
        set(change.approver_ids) - _current_authors(change) if change.approver_ids else set()
    )
    groups = _find_reviewer_groups(change)
    return [group for group in groups if not group.filter(pk__in=approvers).exists()]


def _find_qualified(change: ConfigChange, environments: list[Environment]) -> QuerySet[User]:
    """Return the people who have the permission to review the change for all of these environments.

    Besides holders of the change's own permission, anyone who can choose the policy of every affected
    environment qualifies, so that a project with one administrator has a second person. Changes that affect a
    baseline or an evidence kind are left to policy authors.
    """
    codename = change.permission.partition(".")[2]
    project_grants = ProjectUserObjectPermission.objects.filter(content_object=change.project_id)
    qualified = Q(is_superuser=True) | Q(pk__in=change.consenting_ids)
    if change.permission in PROJECT_PERMISSIONS:
        qualified |= Q(pk__in=project_grants.with_permission(codename).values("user"))
    elif change.permission in set(GlobalPermission):
        holders = Q(pk__in=ModelBackend().with_perm(change.permission).values("pk"))
        if change.project_id:
            holders &= Q(pk__in=project_grants.with_permission("view_project").values("user"))
        qualified |= holders
    environment_ids = [environment.pk for environment in environments]
    if environment_ids and change.permission != GlobalPermission.EDIT_POLICIES:
        qualified |= _has_in_all(Permission.ACTIVATE_POLICY, environment_ids)
    if environment_ids and change.permission == Permission.APPROVE_CHANGE:
        qualified |= _has_in_all(Permission.APPROVE_CHANGE, environment_ids)
    if environment_ids and not change.project_id and change.permission in PROJECT_PERMISSIONS:
        project_ids = {environment.project_id for environment in environments}
        managers = (
            ProjectUserObjectPermission.objects.with_permission(codename)
            .filter(content_object__in=project_ids)
            .values("user")
            .annotate(managed=Count("content_object"))
            .filter(managed=len(project_ids))
        )
        qualified |= Q(pk__in=managers.values("user"))
    return User.objects.filter(qualified, kind=UserKind.PERSON, is_active=True)


def _has_in_all(permission: Permission, environment_ids: list[int]) -> Q:
    holders = (
        EnvironmentUserObjectPermission.objects.with_permission(permission.codename)
        .filter(content_object__in=environment_ids)
        .values("user")
        .annotate(granted=Count("content_object"))
        .filter(granted=len(environment_ids))
    )
    return Q(pk__in=holders.values("user"))


def find_excluded_ids(change: ConfigChange) -> set[int]:
    """Return the users who cannot approve the change, whatever their permissions."""
    return {*_current_authors(change), *change.subject_ids}.difference(change.consenting_ids)


def find_reviewers(change: ConfigChange) -> QuerySet[User]:
    """Return the people who can approve the change now."""
    excluded = find_excluded_ids(change)
    groups = find_missing_groups(change) or _find_reviewer_groups(change)
    return reduce(or_, groups).exclude(pk__in=excluded).order_by("username")


def find_without_second_reviewer(
    environments: Iterable[Environment], *, among: Q | None = None
) -> list[Environment]:
    """Return the environments that lack two people who can review each other's changes.

    Superusers and those who choose an environment's policy count: they can review any change to it.

    Args:
        among: a further condition on the users.
    """
    environments = list(environments)
    if not environments:
        return []
    people = User.objects.filter(among or Q(), kind=UserKind.PERSON, is_active=True)
    superusers = set(people.filter(is_superuser=True).values_list("pk", flat=True))
    reviewers = {environment.pk: set(superusers) for environment in environments}
    grants = EnvironmentUserObjectPermission.objects.with_permission(
        Permission.ACTIVATE_POLICY.codename
    ).filter(content_object__in=environments, user__in=people)
    for environment_id, user_id in grants.values_list("content_object", "user"):
        reviewers[environment_id].add(user_id)
    delegations = load_open_delegations()
    return [
        row
        for row in environments
        if not any(
            reviewers[row.pk] - _with_delegations({user}, delegations) for user in reviewers[row.pk]
        )
    ]


def describe_missing_reviewer(change: ConfigChange, user: User) -> str:
    """Return what the user can do about a change that no user can approve; empty if someone can."""
    if change.decided_at or find_reviewers(change).exists():
        return ""
    superusers = list(User.objects.filter(is_superuser=True, is_active=True).order_by("username"))
    advice = "Make a colleague a superuser, who can then review it."
    if not user.is_superuser:
        names = " or ".join(superuser.display_name for superuser in superusers[:3])
        advice = (
            f"Ask {names or 'an operator'} to make a colleague a superuser, who can then review it."
        )
    if len(superusers) > 1 and {row.pk for row in superusers} <= _current_authors(change):
        advice = (
            "All superusers count as its proposer, through a delegation or an API token. Withdraw "
            "it, end the delegation, and propose it again in the browser."
        )
    return f"No other user can approve this change. {advice}"


def get_approval_denial(change: ConfigChange, user: User) -> str:
    """Return why the user cannot approve the change, or an empty string if they can."""
    if user.pk == change.proposed_by_id:
        return "You proposed this change, so a second person must approve it."
    if user.pk in _current_authors(change):
        return (
            "You count as the same person as the proposer, because of a delegation or because you "
            "control the proposer's credentials. Another person must approve this change."
        )
    if user.pk in change.subject_ids and user.pk not in change.consenting_ids:
        return "This change affects your own access, so another person must approve it."
    if _may_be_impersonated(change, user):
        return (
            "The proposer has issued an API token for your account. Approve this change in the "
            "browser, or with a token that has the approve scope."
        )
    return _get_permission_denial(change, user)


def _get_permission_denial(change: ConfigChange, user: User) -> str:
    if not find_qualified_users(change).filter(pk=user.pk).exists():
        return (
            f"Approving this change requires a person with the "
            f"{change.permission.partition('.')[2]} permission."
        )
    if change.approver_ids and not find_reviewers(change).filter(pk=user.pk).exists():
        return "This change is already approved for your project."
    return ""


def can_reject(change: ConfigChange, user: User) -> bool:
    """Return whether the user can reject the change. Proposers withdraw a change by rejecting it."""
    return (
        user.pk == change.proposed_by_id or find_qualified_users(change).filter(pk=user.pk).exists()
    )


def _may_be_impersonated(change: ConfigChange, user: User) -> bool:
    """A token can issue further tokens, but only its owner can obtain one with the approve scope."""
    tokens = ApiToken.objects.filter(user=user)
    token_id = get_request_origin().token
    return (
        token_id is not None
        and not tokens.filter(pk=token_id, scopes__contains=[TokenScope.APPROVE]).exists()
        and tokens.filter(
            created_by__in=change.author_ids, created_by__kind=UserKind.PERSON
        ).exists()
    )
