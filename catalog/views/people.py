"""The user list and user detail pages."""

from typing import Any

from django.db.models import Count, OuterRef, Q, QuerySet, Subquery, Value
from django.db.models.functions import Coalesce
from django.http import HttpRequest, HttpResponse
from django.shortcuts import get_object_or_404, redirect
from django.urls import reverse
from django.utils.functional import cached_property

from catalog.forms.people import (
    IdentityForm,
    PeopleFilter,
    PortalPermissionsForm,
)
from catalog.models import Membership, Project, ServiceAccount, User, UserKind
from catalog.permissions import PORTAL_TITLES, PortalPermission, administers, allowed_portal
from catalog.views.page import Page
from catalog.views.paging import slice_of

MOST_MEMBERSHIPS = 200
SEES_PRIVACY = (PortalPermission.MANAGE_PRIVACY, PortalPermission.VIEW_WHOLE_AUDIT)

Crumbs = list[tuple[str, str]]


def people_crumbs(*sections: str) -> Crumbs:
    """Return the breadcrumbs for user pages. ``sections`` is ``"teams"`` or ``"roles"``."""
    names = ("people", *sections)
    return [
        ("Users" if name == "people" else name.capitalize(), reverse(f"catalog:{name}"))
        for name in names
    ]


def people_tabs(current: str, caller: User) -> list[dict[str, Any]]:
    """Return the user management tabs that the caller can see."""
    tabs = [("Users", "people"), ("Teams", "teams"), ("Roles", "roles")]
    if any(allowed_portal(caller, permission) for permission in SEES_PRIVACY):
        tabs.append(("Privacy", "privacy"))
    return [
        {"label": label, "url": reverse(f"catalog:{name}"), "is_current": name == current}
        for label, name in tabs
    ]


class PeoplePage(Page):
    """``/people/``."""

    template_name = "catalog/people.html"

    def context(self) -> dict[str, Any]:
        """List users by username."""
        filter_form = PeopleFilter(self.request.GET or None)
        users = User.objects.filter(kind=UserKind.PERSON)
        if filter_form.is_bound:
            users = _matching(users, filter_form)
        return {
            "people": slice_of(_with_roles(users, self.caller), self.request, key="username"),
            "filter": filter_form,
            "tabs": people_tabs("people", self.caller),
            "may_manage": allowed_portal(self.caller, PortalPermission.MANAGE_PEOPLE),
        }


class PersonPage(Page):
    """``/people/<username>/``."""

    template_name = "catalog/person.html"

    @cached_property
    def person(self) -> User:
        """The user in the URL."""
        users = User.objects.filter(kind=UserKind.PERSON)
        return get_object_or_404(users, username=self.kwargs["username"])

    def back(self) -> str:
        return reverse("catalog:person", args=[self.person.username])

    def context(self) -> dict[str, Any]:
        """Show the profile. Private details are visible only to that user and to user managers."""
        person = get_object_or_404(
            User, pk=self.person.pk
        )  # reload, in case a failed action modified the instance
        can_manage = allowed_portal(self.caller, PortalPermission.MANAGE_PEOPLE)
        context = {
            "crumbs": people_crumbs(),
            "person": person,
            "memberships": memberships_of(person, self.caller),
            "teams": person.teams.all(),
            "concerned": can_manage or person.pk == self.caller.pk,
            "may_manage": can_manage and (administers(self.caller) or not person.is_superuser),
            "may_administer": administers(self.caller),
            "is_self": person.pk == self.caller.pk,
            "may_erase": allowed_portal(self.caller, PortalPermission.MANAGE_PRIVACY),
        }
        return context | (self._in_full(person) if context["concerned"] else {})

    def _in_full(self, person: User) -> dict[str, Any]:
        granted = set(person.user_permissions.values_list("codename", flat=True))
        names = [name.value.partition(".")[2] for name in PortalPermission]
        return {
            "identities": person.identities.order_by("kind", "value"),
            "identity_form": IdentityForm(),
            "portal_permissions": [
                title
                for name, title in PORTAL_TITLES.items()
                if name.value.partition(".")[2] in granted
            ],
            "permissions_form": PortalPermissionsForm(
                initial={"permissions": [name for name in names if name in granted]}
            ),
        }


class AccountByPseudonym(Page):
    """``/people/-/known-as/<pseudonym>/``: resolves a pseudonym from an audit event."""

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Redirect to the user or service account."""
        account = get_object_or_404(User, pseudonym=kwargs["pseudonym"])
        if account.kind == UserKind.PERSON:
            return redirect("catalog:person", account.username)
        visible = ServiceAccount.objects.visible_to(self.caller)
        service_account = get_object_or_404(visible.select_related("user"), user=account)
        return redirect("catalog:service-account", service_account.user.username)


def memberships_of(account: User, caller: User) -> QuerySet[Membership]:
    """Return the account's active direct and team memberships in the projects that the caller can see."""
    return (
        Membership.objects.filter(Q(user=account) | Q(team__in=account.teams.all()))
        .filter(project__in=Project.objects.visible_to(caller))
        .live()
        .select_related("project", "role", "team")
        .prefetch_related("environments")
        .order_by("project__slug", "role__title", "pk")[:MOST_MEMBERSHIPS]
    )


def _matching(users: QuerySet[User], filter_form: PeopleFilter) -> QuerySet[User]:
    if not filter_form.is_valid():
        return users.none()
    words = filter_form.cleaned_data["q"].split()
    for word in words:
        users = users.filter(Q(username__icontains=word) | Q(full_name__icontains=word))
    if state := filter_form.cleaned_data["state"]:
        users = users.filter(is_active=state == "active")
    return users


def _with_roles(users: QuerySet[User], caller: User) -> QuerySet[User]:
    roles = (
        Membership.objects.filter(Q(user=OuterRef("pk")) | Q(team__members=OuterRef("pk")))
        .filter(project__in=Project.objects.visible_to(caller))
        .live()
        .order_by()
        .annotate(together=Value(1))
        .values("together")
        .annotate(number=Count("pk"))
        .values("number")
    )
    return users.annotate(role_count=Coalesce(Subquery(roles), 0))
