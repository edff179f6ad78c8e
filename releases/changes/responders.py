"""Name the people who can lift a pin or a lock, or deploy manually. Each function runs one query."""

from django.db.models import Q
from django.utils import timezone
from django.utils.text import get_text_list

from catalog.models import Environment, EnvironmentUserObjectPermission, User, UserKind
from catalog.permissions import Permission
from releases.models import Lock


def describe_who_can_unpin(environment: Environment) -> str:
    return f"Ask {_name(_has(Permission.HANDLE_INCIDENTS, environment))} to unpin it."


def describe_who_can_unlock(environment: Environment) -> str:
    owners = Lock.objects.active(timezone.now()).filter(environment=environment).values("locked_by")
    is_owner = Q(pk__in=owners) & _has(Permission.HANDLE_INCIDENTS, environment)
    return f"Ask {_name(is_owner | _has(Permission.DEPLOY, environment))} to unlock {environment}."


def describe_who_can_deploy(environment: Environment) -> str:
    return f"Ask {_name(_has(Permission.DEPLOY, environment))} to deploy it and report the result."


def _has(permission: Permission, environment: Environment) -> Q:
    grants = EnvironmentUserObjectPermission.objects.with_permission(permission.codename)
    return Q(pk__in=grants.filter(content_object=environment).values("user"))


def _name(condition: Q) -> str:
    users = User.objects.filter(condition, kind=UserKind.PERSON).order_by("username")[:5]
    return str(get_text_list([user.display_name for user in users])) or "an administrator"
