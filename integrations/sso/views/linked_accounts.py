"""The page where users link their own account to identity providers."""

import time
from typing import Any

from allauth.account import app_settings
from allauth.account.adapter import get_adapter
from allauth.account.internal.flows.login import get_authentication_records
from django.contrib import messages
from django.http import HttpResponse
from django.shortcuts import get_object_or_404, redirect
from django.urls import reverse
from django.utils.http import urlencode

from catalog.errors import NotPermitted
from catalog.views.page import Page, PageAction
from integrations.sso.actions.link_identity import unlink_identity
from integrations.sso.actions.sync_settings import sync_settings
from integrations.sso.models import ExternalIdentity, IdentityProvider
from integrations.sso.round_trip import Purpose
from integrations.sso.views.start import get_provider, send_to_provider


class LinkedAccountsPage(Page):
    """``/linked-accounts/``."""

    template_name = "sso/linked_accounts.html"

    def get_success_url(self) -> str:
        return reverse("sso:linked-accounts")

    def get_context(self) -> dict[str, Any]:
        sync_settings()
        usable = ExternalIdentity.objects.usable().filter(user=self.caller)
        links = {link.provider_id: link for link in usable}
        providers = IdentityProvider.objects.filter(enabled=True)
        return {"rows": [(provider, links.get(provider.pk)) for provider in providers]}


class LinkOwnAccount(PageAction, LinkedAccountsPage):
    """``/linked-accounts/<slug>/link/``. A link outlives the session, so it needs a recent sign-in."""

    def perform_action(self, fields: dict[str, Any]) -> HttpResponse:
        provider = get_provider(self.kwargs["slug"], enabled=True)
        since = time.time() - app_settings.REAUTHENTICATION_TIMEOUT
        if any(
            step["at"] > since for step in get_authentication_records(self.request, self.caller)
        ):
            return send_to_provider(self.request, provider, Purpose.LINK)
        methods = get_adapter().get_reauthentication_methods(self.caller)
        if not methods:
            raise NotPermitted(f"Sign out and sign in again before you link {provider.name}.")
        messages.info(self.request, f"Re-authenticate, then link {provider.name} again.")
        return redirect(f"{methods[0]['url']}?{urlencode({'next': self.get_success_url()})}")


class UnlinkOwnAccount(PageAction, LinkedAccountsPage):
    """``/linked-accounts/<slug>/unlink/``."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        links = ExternalIdentity.objects.usable().filter(user=self.caller)
        link = get_object_or_404(links, provider__slug=self.kwargs["slug"])
        unlink_identity(link, by=self.caller)
        return f"{link.provider.name} unlinked."
