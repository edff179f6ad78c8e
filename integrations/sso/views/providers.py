"""Settings pages for identity providers and password sign-in. Superusers only."""

from itertools import count
from typing import Any

from django import forms
from django.core.exceptions import PermissionDenied
from django.core.validators import slug_re
from django.db.models import Count
from django.http import Http404, HttpRequest, HttpResponse
from django.http.response import HttpResponseBase
from django.shortcuts import get_object_or_404, redirect
from django.urls import reverse
from django.utils.functional import cached_property
from django.views.defaults import permission_denied

from catalog.access.account_authority import require_superuser
from catalog.errors import NotPermitted
from catalog.models import User, UserKind
from catalog.views.page import FormPage, Page, PageAction
from common.forms.outdated import reject_if_outdated
from integrations.sso import password_policy
from integrations.sso.actions.create_provider import create_provider
from integrations.sso.actions.link_identity import link_accounts, unlink_identity
from integrations.sso.actions.set_password_policy import set_password_policy
from integrations.sso.actions.sync_settings import sync_settings
from integrations.sso.actions.update_provider import update_provider
from integrations.sso.forms import LinkAccountsForm, PasswordPolicyForm, ProviderForm
from integrations.sso.models import ExternalIdentity, IdentityProvider, ProviderKind
from integrations.sso.protocols.discovery import forget_configuration
from integrations.sso.round_trip import Purpose
from integrations.sso.views.start import get_provider, send_to_provider

_MAX_LISTED = 50


class SuperuserPage(Page):
    """A page that other users cannot open, whether or not its object exists."""

    def dispatch(self, request: HttpRequest, *args: Any, **kwargs: Any) -> HttpResponseBase:
        if request.user.is_authenticated:
            try:
                require_superuser(self.caller, "manage single sign-on")
            except NotPermitted as error:
                return permission_denied(request, PermissionDenied(error.message))
        return super().dispatch(request, *args, **kwargs)

    @property
    def crumbs(self) -> list[tuple[str, str]]:
        """The path to the list of providers."""
        return [("Single sign-on", reverse("sso:providers"))]


class ProvidersPage(FormPage, SuperuserPage):
    """``/identity-providers/``, with the form for password sign-in."""

    template_name = "sso/providers.html"

    def get_form(self, data: Any = None) -> forms.Form:
        usernames = password_policy.get_break_glass_users().values_list("username", flat=True)
        initial = {
            "break_glass_only": password_policy.is_break_glass_only(),
            "break_glass_users": list(usernames),
        }
        return reject_if_outdated(PasswordPolicyForm(data, initial=initial))

    def get_success_url(self) -> str:
        return reverse("sso:providers")

    def get_context(self) -> dict[str, Any]:
        errors = sync_settings()
        unlinked = (
            User.objects.filter(kind=UserKind.PERSON, is_active=True)
            .exclude(pk__in=ExternalIdentity.objects.usable().values("user"))
            .exclude(pk__in=password_policy.get_break_glass_users().values("pk"))
        )
        providers = IdentityProvider.objects.annotate(link_count=Count("identities"))
        return {
            "providers": providers.order_by("name", "pk"),
            "setting_errors": [f"{slug}: {message}" for slug, message in errors.items()],
            "unlinked_count": unlinked.count(),
            "unlinked": unlinked.order_by("username")[:_MAX_LISTED],
            "is_policy_from_settings": password_policy.is_policy_from_settings(),
        }

    def perform_action(self, fields: dict[str, Any]) -> str:
        set_password_policy(**fields, by=self.caller)
        return "Password sign-in saved."


class NewProviderPage(FormPage, SuperuserPage):
    """``/identity-providers/new/<kind>/``."""

    template_name = "sso/provider_form.html"

    @cached_property
    def kind(self) -> ProviderKind:
        if self.kwargs["kind"] not in ProviderKind.values:
            raise Http404
        return ProviderKind(self.kwargs["kind"])

    def get_form(self, data: Any = None) -> forms.Form:
        form = ProviderForm(self.kind, data)
        form.initial["slug"] = self.slug
        return form

    @cached_property
    def slug(self) -> str:
        """The submitted slug if it is valid, or an unused one, so that the URLs can be shown."""
        if slug_re.match(submitted := self.request.POST.get("slug", "").strip()):
            return submitted
        taken = set(IdentityProvider.objects.values_list("slug", flat=True))
        candidates = (f"{self.kind.value}-{number}".removesuffix("-1") for number in count(1))
        return next(slug for slug in candidates if slug not in taken)

    def get_context(self) -> dict[str, Any]:
        return {
            "crumbs": self.crumbs,
            "title": f"New {self.kind.label} provider",
            "provider": IdentityProvider(kind=self.kind, slug=self.slug),
        }

    def perform_action(self, fields: dict[str, Any]) -> HttpResponse:
        return redirect(create_provider(kind=self.kind.value, **fields, by=self.caller))


class ProviderPage(SuperuserPage):
    """``/identity-providers/<slug>/``."""

    template_name = "sso/provider.html"

    @cached_property
    def provider(self) -> IdentityProvider:
        return get_provider(self.kwargs["slug"])

    def get_success_url(self) -> str:
        return self.provider.get_absolute_url()

    def get_context(self) -> dict[str, Any]:
        links = self.provider.identities.select_related("user")
        if search := self.request.GET.get("q", "").replace("\x00", "").strip():
            links = links.filter(user__username__icontains=search)
        return {
            "crumbs": self.crumbs,
            "provider": self.provider,
            "links": links[:_MAX_LISTED],
            "link_count": links.count(),
            "search": search,
            "form": LinkAccountsForm(),
        }


class EditProviderPage(FormPage, ProviderPage):
    """``/identity-providers/<slug>/edit/``."""

    template_name = "sso/provider_form.html"

    def get_form(self, data: Any = None) -> forms.Form:
        return reject_if_outdated(ProviderForm(self.provider.kind, data, self.provider))

    def get_context(self) -> dict[str, Any]:
        return {
            "crumbs": [*self.crumbs, (self.provider.name, self.get_success_url())],
            "title": f"Edit {self.provider.name}",
            "provider": self.provider,
        }

    def perform_action(self, fields: dict[str, Any]) -> str:
        secret = fields.pop("client_secret", "") or None
        update_provider(self.provider, **fields, client_secret=secret, by=self.caller)
        return "Identity provider saved."


class SetProviderEnabled(PageAction, ProviderPage):
    """``/identity-providers/<slug>/enable/`` and ``disable/``."""

    enabled = True

    def perform_action(self, fields: dict[str, Any]) -> str:
        update_provider(self.provider, enabled=self.enabled, by=self.caller)
        return f"{self.provider.name} {'enabled' if self.enabled else 'disabled'}."


class StartProviderTest(PageAction, ProviderPage):
    """``/identity-providers/<slug>/test/``."""

    def perform_action(self, fields: dict[str, Any]) -> HttpResponse:
        forget_configuration(self.provider)
        return send_to_provider(self.request, self.provider, Purpose.TEST)


class LinkAccounts(PageAction, ProviderPage):
    """``/identity-providers/<slug>/links/``."""

    form_class = LinkAccountsForm

    def perform_action(self, fields: dict[str, Any]) -> str:
        links = link_accounts(self.provider, **fields, by=self.caller)
        return f"Accounts linked: {len(links)}."


class UnlinkAccount(PageAction, ProviderPage):
    """``/identity-providers/<slug>/links/<pk>/remove/``."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        link = get_object_or_404(ExternalIdentity, provider=self.provider, pk=self.kwargs["pk"])
        unlink_identity(link, by=self.caller)
        return f"{link.user.username} unlinked."
