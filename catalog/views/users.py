"""The user list and user detail pages."""

from collections.abc import Collection
from typing import Any

from django.db.models import Count, OuterRef, Q, QuerySet, Subquery, Value
from django.db.models.functions import Coalesce
from django.http import HttpRequest, HttpResponse
from django.shortcuts import get_object_or_404, redirect
from django.urls import reverse
from django.utils.functional import cached_property

from catalog.forms.users import GlobalPermissionsForm, IdentityForm, UserFilterForm
from catalog.models import Membership, Project, ServiceAccount, User, UserKind
from catalog.permissions import (
    GLOBAL_PERMISSION_LABELS,
    GlobalPermission,
    has_global_permission,
    is_administrator,
)
from catalog.views.page import Page
from catalog.views.pagination import paginate
from common.forms.outdated import reject_if_outdated

MAX_LISTED_MEMBERSHIPS = 200

Breadcrumbs = list[tuple[str, str]]


def build_user_breadcrumbs(section: str = "people") -> Breadcrumbs:
    """Return the breadcrumbs for pages below Users, or below ``"teams"`` or ``"roles"``."""
    label = "Users" if section == "people" else section.capitalize()
    return [(label, reverse(f"catalog:{section}"))]


class UserListPage(Page):
    """``/people/``."""

    template_name = "catalog/users/list.html"

    def get_context(self) -> dict[str, Any]:
        filter_form = UserFilterForm(self.request.GET or None)
        users = User.objects.filter(kind=UserKind.PERSON)
        if filter_form.is_bound:
            users = _filter_users(users, filter_form)
        return {
            "people": paginate(
                _annotate_role_count(users, self.caller), self.request, key="username"
            ),
            "filter": filter_form,
            "may_manage": has_global_permission(self.caller, GlobalPermission.MANAGE_USERS),
        }


class UserPage(Page):
    """``/people/<username>/``."""

    template_name = "catalog/users/detail.html"

    @cached_property
    def person(self) -> User:
        users = User.objects.filter(kind=UserKind.PERSON)
        return get_object_or_404(users, username=self.kwargs["username"])

    def get_success_url(self) -> str:
        return reverse("catalog:person", args=[self.person.username])

    def get_context(self) -> dict[str, Any]:
        """Show the profile. Private details are visible only to that user and to user managers."""
        person = get_object_or_404(
            User, pk=self.person.pk
        )  # reload, in case a failed action modified the instance
        can_manage = has_global_permission(self.caller, GlobalPermission.MANAGE_USERS)
        context = {
            "crumbs": build_user_breadcrumbs(),
            "person": person,
            "memberships": get_visible_memberships(person, self.caller),
            "teams": person.teams.all(),
            "concerned": can_manage or person.pk == self.caller.pk,
            "may_manage": can_manage and (is_administrator(self.caller) or not person.is_superuser),
            "may_administer": is_administrator(self.caller),
            "is_self": person.pk == self.caller.pk,
            "may_erase": has_global_permission(self.caller, GlobalPermission.MANAGE_PRIVACY),
        }
        return context | (self._get_private_context(person) if context["concerned"] else {})

    def _get_private_context(self, person: User) -> dict[str, Any]:
        granted = set(person.user_permissions.values_list("codename", flat=True))
        return {
            "identities": person.identities.order_by("kind", "value"),
            "identity_form": IdentityForm(),
            "portal_permissions": [
                title
                for name, title in GLOBAL_PERMISSION_LABELS.items()
                if name.value.partition(".")[2] in granted
            ],
            "permissions_form": build_permissions_form(granted),
        }


def build_permissions_form(granted: Collection[str], data: Any = None) -> GlobalPermissionsForm:
    names = [name.value.partition(".")[2] for name in GlobalPermission]
    initial = {"permissions": [name for name in names if name in granted]}
    return reject_if_outdated(GlobalPermissionsForm(data, initial=initial))


class AccountByPseudonymRedirect(Page):
    """``/people/-/known-as/<pseudonym>/``: resolves a pseudonym from an audit event."""

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Redirect to the user or service account."""
        account = get_object_or_404(User, pseudonym=kwargs["pseudonym"])
        if account.kind == UserKind.PERSON:
            return redirect("catalog:person", account.username)
        visible = ServiceAccount.objects.visible_to(self.caller)
        service_account = get_object_or_404(visible.select_related("user"), user=account)
        return redirect("catalog:service-account", service_account.user.username)


def get_visible_memberships(account: User, caller: User) -> QuerySet[Membership]:
    """Return the account's active direct and team memberships in the projects that the caller can see."""
    return (
        Membership.objects.filter(Q(user=account) | Q(team__in=account.teams.all()))
        .filter(project__in=Project.objects.visible_to(caller))
        .active()
        .select_related("project", "role", "team")
        .prefetch_related("environments")
        .order_by("project__slug", "role__title", "pk")[:MAX_LISTED_MEMBERSHIPS]
    )


def _filter_users(users: QuerySet[User], filter_form: UserFilterForm) -> QuerySet[User]:
    if not filter_form.is_valid():
        return users.none()
    words = filter_form.cleaned_data["q"].split()
    for word in words:
        users = users.filter(Q(username__icontains=word) | Q(full_name__icontains=word))
    if state := filter_form.cleaned_data["state"]:
        users = users.filter(is_active=state == "active")
    return users


def _annotate_role_count(users: QuerySet[User], caller: User) -> QuerySet[User]:
    roles = (
        Membership.objects.filter(Q(user=OuterRef("pk")) | Q(team__members=OuterRef("pk")))
        .filter(project__in=Project.objects.visible_to(caller))
        .active()
        .order_by()
        .annotate(together=Value(1))
        .values("together")
        .annotate(number=Count("pk"))
        .values("number")
    )
    return users.annotate(role_count=Coalesce(Subquery(roles), 0))
