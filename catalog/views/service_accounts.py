"""Pages for service accounts and API tokens."""

from http import HTTPStatus
from typing import Any

from django import forms
from django.db.models import Count, Max, Q, QuerySet
from django.http import HttpResponse
from django.shortcuts import get_object_or_404
from django.urls import reverse
from django.utils import timezone
from django.utils.functional import cached_property

from catalog.actions.add_identity import add_identity
from catalog.actions.create_service_account import create_service_account
from catalog.actions.grant_membership import grant_membership
from catalog.actions.issue_token import issue_token
from catalog.actions.remove_identity import remove_identity
from catalog.forms.members import NewServiceAccountForm, NewTokenForm
from catalog.forms.users import IdentityForm
from catalog.models import ApiToken, Identity, Role, ServiceAccount, User
from catalog.permissions import GlobalPermission, Permission, has_global_permission, has_permission
from catalog.views.page import FormPage, Page, PageAction
from catalog.views.pagination import KeysetPage, paginate
from catalog.views.projects import ProjectPage
from catalog.views.users import get_visible_memberships


class ServiceAccountsPage(Page):
    """``/service-accounts/``: the service accounts of all visible projects."""

    template_name = "catalog/service_accounts.html"

    def get_context(self) -> dict[str, Any]:
        """List the service accounts, newest first."""
        accounts = ServiceAccount.objects.visible_to(self.caller)
        return {"accounts": _paginate_accounts(accounts, self)}


class ProjectServiceAccountsPage(ProjectPage):
    """``/projects/<slug>/service-accounts/``."""

    template_name = "catalog/project_service_accounts.html"

    def get_context(self) -> dict[str, Any]:
        """List the service accounts, newest first."""
        accounts = ServiceAccount.objects.filter(project=self.project)
        return {
            **super().get_context(),
            "accounts": _paginate_accounts(accounts, self),
            "may_manage": self.permissions.has(Permission.MANAGE_SERVICE_ACCOUNTS),
        }


class NewServiceAccountPage(FormPage, ProjectPage):
    """``/projects/<slug>/new-service-account/``."""

    template_name = "catalog/service_account_new.html"
    form_class = NewServiceAccountForm

    def get_context(self) -> dict[str, Any]:
        """Check the permission before showing the form."""
        self.require_permission(Permission.MANAGE_SERVICE_ACCOUNTS)
        return super().get_context()

    def perform_action(self, fields: dict[str, Any]) -> str | HttpResponse:
        self.created = create_service_account(self.project, **fields, by=self.caller)
        return f"Created {self.created.user.username}. Next, assign it a role in the project."

    def get_success_url(self) -> str:
        return reverse("catalog:service-account", args=[self.created.user.username])


class ServiceAccountPage(Page):
    """``/service-accounts/<username>/``: the account's roles, identities and tokens."""

    template_name = "catalog/service_account.html"

    @cached_property
    def account(self) -> ServiceAccount:
        visible = ServiceAccount.objects.visible_to(self.caller)
        accounts = visible.select_related("user", "project", "created_by")
        return get_object_or_404(accounts, user__username=self.kwargs["username"])

    def get_success_url(self) -> str:
        return reverse("catalog:service-account", args=[self.kwargs["username"]])

    def get_context(self) -> dict[str, Any]:
        user = User.objects.get(
            pk=self.account.user_id
        )  # reload, in case a failed action modified the instance
        can_manage = has_permission(
            self.caller, Permission.MANAGE_SERVICE_ACCOUNTS, self.account.project
        )
        return {
            "crumbs": [("Service accounts", reverse("catalog:service-accounts"))],
            "account": self.account,
            "machine": user,
            "memberships": get_visible_memberships(user, self.caller),
            "tokens": paginate_tokens(user, self),
            "now": timezone.now(),
            "may_manage": can_manage and user.is_active,
            "may_give_roles": has_permission(
                self.caller, Permission.MANAGE_MEMBERS, self.account.project
            )
            and user.is_active,
            "form": NewTokenForm(user) if can_manage and user.is_active else None,
            "identities": user.identities.order_by("kind", "value"),
            "identity_form": IdentityForm(),
            "may_name": has_global_permission(self.caller, GlobalPermission.MANAGE_USERS),
        }


class AssignCiRole(PageAction, ServiceAccountPage):
    """``/service-accounts/<username>/build/``: assigns the CI role in one step."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        """Assign the ``ci`` role in the account's own project."""
        user, project = self.account.user, self.account.project
        grant_membership(
            project, role=get_object_or_404(Role, slug="ci"), user=user, by=self.caller
        )
        return (
            f"Assigned the CI role in {project} to {user.username}. Next, set up authentication "
            "for its jobs."
        )


class IssueToken(PageAction, ServiceAccountPage):
    """``/service-accounts/<username>/tokens/``."""

    def get_form(self, data: Any = None) -> forms.Form:
        return NewTokenForm(self.account.user, data)

    def perform_action(self, fields: dict[str, Any]) -> HttpResponse:
        """Issue a token. Its value is shown only in this response."""
        _, plaintext = issue_token(self.account.user, **fields, by=self.caller)
        return _disable_caching(self.render_page(HTTPStatus.CREATED, token=plaintext))


class AddServiceAccountIdentity(PageAction, ServiceAccountPage):
    """``/service-accounts/<username>/identities/``."""

    form_class = IdentityForm
    form_name = "identity_form"

    def perform_action(self, fields: dict[str, Any]) -> str:
        add_identity(self.account.user, **fields, by=self.caller)
        return f"Linked {fields['value']} to {self.account.user.username}."


class RemoveServiceAccountIdentity(PageAction, ServiceAccountPage):
    """``/service-accounts/<username>/identities/<pk>/remove/``."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        identity = get_object_or_404(Identity, user=self.account.user, pk=self.kwargs["pk"])
        value = identity.value
        remove_identity(identity, by=self.caller)
        return f"Unlinked {value} from {self.account.user.username}."


class MyTokensPage(Page):
    """``/account/tokens/``: the user's personal tokens."""

    template_name = "catalog/personal_tokens.html"

    def get_success_url(self) -> str:
        return reverse("catalog:my-tokens")

    def get_context(self) -> dict[str, Any]:
        """List the user's tokens, newest first."""
        return {
            "tokens": paginate_tokens(self.caller, self),
            "now": timezone.now(),
            "form": NewTokenForm(self.caller),
        }


class IssueMyToken(PageAction, MyTokensPage):
    """``/account/tokens/issue/``."""

    def get_form(self, data: Any = None) -> forms.Form:
        return NewTokenForm(self.caller, data)

    def perform_action(self, fields: dict[str, Any]) -> HttpResponse:
        """Issue a token. Its value is shown only in this response."""
        _, plaintext = issue_token(self.caller, **fields, by=self.caller)
        return _disable_caching(self.render_page(HTTPStatus.CREATED, token=plaintext))


def paginate_tokens(account: User, page: Page) -> KeysetPage[ApiToken]:
    """Return a page of the account's tokens, newest first, including revoked and expired ones."""
    tokens = ApiToken.objects.filter(user=account).select_related("created_by")
    return paginate(tokens, page.request, descending=True)


def _paginate_accounts(
    accounts: QuerySet[ServiceAccount], page: Page
) -> KeysetPage[ServiceAccount]:
    usable = Q(user__api_tokens__revoked_at=None, user__api_tokens__expires_at__gt=timezone.now())
    annotated = accounts.select_related("user", "project").annotate(
        usable_tokens=Count("user__api_tokens", filter=usable),
        last_used_at=Max("user__api_tokens__last_used_at"),
    )
    return paginate(annotated, page.request, descending=True)


def _disable_caching(response: HttpResponse) -> HttpResponse:
    response["Cache-Control"] = "no-store"
    return response
