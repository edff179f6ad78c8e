"""The base view for routes under one identity provider."""

from catalog.api.endpoint import get_or_not_found
from catalog.api.viewsets import BaseViewSet
from catalog.permissions import GlobalPermission, require_global_permission
from integrations.sso.models import IdentityProvider


class BaseDirectoryViewSet(BaseViewSet):
    """Requires the global permission ``manage_people``, for reading too."""

    def get_provider(self, slug: str) -> IdentityProvider:
        """Return the provider, or raise ``NotPermitted`` or ``NotFound``."""
        require_global_permission(GlobalPermission.MANAGE_USERS, self.caller)
        providers = IdentityProvider.objects.filter(slug=slug)
        return get_or_not_found(providers, f"no identity provider {slug}")
