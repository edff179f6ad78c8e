"""Endpoints for identity providers, their links and password sign-in. Superusers only."""

from typing import Any

from rest_framework.request import Request
from rest_framework.response import Response

from catalog.access.account_authority import require_superuser
from catalog.api.endpoint import get_or_not_found
from catalog.api.viewsets import BaseViewSet, Delete, Get, Patch, Post, Put
from integrations.sso.actions.create_provider import create_provider
from integrations.sso.actions.link_identity import link_accounts, unlink_identity
from integrations.sso.actions.set_password_policy import set_password_policy
from integrations.sso.actions.sync_settings import sync_settings
from integrations.sso.actions.update_provider import update_provider
from integrations.sso.api.serializers import (
    CreatedLinksSerializer,
    ExternalIdentitySerializer,
    IdentityProviderSerializer,
    IdentityProviderUpdateSerializer,
    NewIdentityProviderSerializer,
    NewLinksSerializer,
    PasswordSignInSerializer,
)
from integrations.sso.models import IdentityProvider
from integrations.sso.password_policy import get_break_glass_users, is_break_glass_only


class BaseSsoViewSet(BaseViewSet):
    """Requires a superuser for reads too."""

    filter_backends = []

    def initial(self, request: Request, *args: Any, **kwargs: Any) -> None:
        super().initial(request, *args, **kwargs)
        require_superuser(self.caller, "manage single sign-on")
        sync_settings()

    def get_provider(self, slug: str) -> IdentityProvider:
        """Return the provider, or raise ``NotFound``."""
        rows = IdentityProvider.objects.filter(slug=slug)
        return get_or_not_found(rows, f"no identity provider {slug}")


class ProviderViewSet(BaseSsoViewSet):
    """Identity providers."""

    tag = "Single sign-on"
    operation_prefix = "identity_providers"
    serializer_class = IdentityProviderSerializer

    @Get("List identity providers")
    def list(self, request: Request) -> Response:
        """Superusers only. Includes disabled providers and those in `SSO_PROVIDERS`."""
        return self.list_response(IdentityProvider.objects.all(), IdentityProviderSerializer)

    @Post("Add an identity provider", body=NewIdentityProviderSerializer, status=201)
    def create(self, request: Request) -> Response:
        """Superusers only. Gatehouse contacts the provider at the first test or sign-in."""
        provider = create_provider(
            **self.validate_body(NewIdentityProviderSerializer), by=self.caller
        )
        return Response(IdentityProviderSerializer(provider).data, status=201)

    @Get("Get an identity provider", name="identity_providers_get")
    def read(self, request: Request, slug: str) -> Response:
        """Superusers only."""
        return Response(IdentityProviderSerializer(self.get_provider(slug)).data)

    @Patch("Update, enable or disable an identity provider", body=IdentityProviderUpdateSerializer)
    def update(self, request: Request, slug: str) -> Response:
        """Superusers only. Changing the keys or claims of a provider in use can need a second person."""
        fields = self.validate_body(IdentityProviderUpdateSerializer, partial=True)
        provider = update_provider(self.get_provider(slug), **fields, by=self.caller)
        return Response(IdentityProviderSerializer(provider).data)


class LinkViewSet(BaseSsoViewSet):
    """The accounts that are linked to an identity provider."""

    tag = "Single sign-on"
    operation_prefix = "identity_provider_links"
    serializer_class = ExternalIdentitySerializer

    @Get("List linked accounts")
    def list(self, request: Request, slug: str) -> Response:
        """Superusers only. Newest first."""
        links = self.get_provider(slug).identities.select_related("user")
        return self.list_response(links, ExternalIdentitySerializer)

    @Post("Link accounts", body=NewLinksSerializer, response=CreatedLinksSerializer, status=201)
    def create(self, request: Request, slug: str) -> Response:
        """Superusers only. Up to 500 accounts. Needs a second person if any environment is protected."""
        fields = self.validate_body(NewLinksSerializer)
        links = link_accounts(self.get_provider(slug), **fields, by=self.caller)
        return Response(CreatedLinksSerializer({"links": links}).data, status=201)

    @Delete("Unlink an account", status=204)
    def remove(self, request: Request, slug: str, pk: int) -> Response:
        """Superusers only. The user's current sessions continue."""
        link = get_or_not_found(self.get_provider(slug).identities.filter(pk=pk), f"no link {pk}")
        unlink_identity(link, by=self.caller)
        return Response(status=204)


class PasswordSignInViewSet(BaseSsoViewSet):
    """Who can sign in with a password."""

    tag = "Single sign-on"
    operation_prefix = "password_sign_in"
    serializer_class = PasswordSignInSerializer

    @Get("Get who can sign in with a password", name="password_sign_in_get")
    def read(self, request: Request) -> Response:
        """Superusers only."""
        usernames = list(get_break_glass_users().values_list("username", flat=True))
        return Response({"break_glass_only": is_break_glass_only(), "break_glass_users": usernames})

    @Put("Set who can sign in with a password", body=PasswordSignInSerializer)
    def set(self, request: Request) -> Response:
        """Superusers only. The break-glass accounts must include a superuser who has a password."""
        set_password_policy(**self.validate_body(PasswordSignInSerializer), by=self.caller)
        return self.read(request)
