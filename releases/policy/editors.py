"""Who may edit and publish a policy. Activating it is a separate, reviewed step."""

from itertools import islice
from typing import Final

from django.contrib.auth.backends import ModelBackend
from django.db.models import Q
from django.utils.text import get_text_list

from catalog.access.project_permissions import get_project_permissions
from catalog.errors import NotPermitted
from catalog.models import EnvironmentUserObjectPermission, User, UserKind
from catalog.permissions import GlobalPermission, Permission, has_global_permission
from releases.models import Policy, PolicyActivation

MAX_NAMES: Final = 5


def can_edit_policy(user: User, policy: Policy) -> bool:
    """A project's own policy is also open to those who may replace it wherever it is active."""
    is_editor = has_global_permission(user, GlobalPermission.EDIT_POLICIES)
    if policy.project is None:
        return is_editor
    permissions = get_project_permissions(policy.project, user)
    if is_editor:
        return permissions.has(Permission.VIEW_PROJECT)
    active = PolicyActivation.objects.filter(
        policy_version__policy=policy, ended_at=None, environment__retired_at=None
    )
    return permissions.has_in_any_environment(Permission.ACTIVATE_POLICY) and all(
        permissions.has(Permission.ACTIVATE_POLICY, row.environment_id) for row in active
    )


def require_policy_editor(user: User, policy: Policy) -> None:
    if not can_edit_policy(user, policy):
        raise NotPermitted(
            f"You do not have permission to edit and publish policies. Ask {describe_editors(policy)}.",
            extra={"permission": "edit_policies"},
        )


def describe_editors(policy: Policy | None = None) -> str:
    """Name some of the people who may edit the policy, or create one."""
    holders = Q(pk__in=ModelBackend().with_perm(GlobalPermission.EDIT_POLICIES.value).values("pk"))
    if policy and policy.project_id:
        grants = EnvironmentUserObjectPermission.objects.with_permission(
            Permission.ACTIVATE_POLICY.codename
        )
        holders |= Q(pk__in=grants.filter(content_object__project=policy.project_id).values("user"))
    people = User.objects.filter(holders, kind=UserKind.PERSON, is_active=True)
    names = (
        person.display_name
        for person in people.order_by("is_superuser", "username")
        if not (policy and policy.project_id) or can_edit_policy(person, policy)
    )
    return str(get_text_list(list(islice(names, MAX_NAMES)))) or "a Gatehouse administrator"
