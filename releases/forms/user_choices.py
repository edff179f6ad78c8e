"""A form field that lists users by their permissions in a project."""

from typing import Any

from django import forms
from django.db.models import QuerySet

from catalog.models import Project, ProjectUserObjectPermission, User
from catalog.permissions import Permission


class UserChoiceField(forms.ModelChoiceField):  # type: ignore[type-arg]  # not subscriptable at run time
    """A user choice field. The form sets the queryset once it knows the project."""

    def __init__(self, **options: Any) -> None:
        super().__init__(User.objects.none(), **options)

    def label_from_instance(self, obj: Any) -> str:
        name: str = obj.display_name
        return name


def get_users_with_permission(permission: Permission, project: Project) -> QuerySet[User]:
    grants = ProjectUserObjectPermission.objects.with_permission(permission.codename)
    return User.objects.filter(
        pk__in=grants.filter(content_object=project).values("user_id"),
    )


def set_user_choices(field: forms.Field, users: QuerySet[User]) -> None:
    """Set the queryset on a form's own copy of the field."""
    if isinstance(field, UserChoiceField):
        field.queryset = users
