"""REST API URLs."""

from django.urls import path

from integrations.directory.api import mappings, provisioning

_PROVIDER = "identity-providers/<slug:slug>/"

urlpatterns = [
    path(
        f"{_PROVIDER}group-mappings/",
        mappings.GroupMappingViewSet.as_route("list", "create"),
        name="group-mappings",
    ),
    path(
        f"{_PROVIDER}group-mappings/<int:pk>/",
        mappings.GroupMappingViewSet.as_route("destroy"),
        name="group-mapping",
    ),
    path(
        "projects/<slug:slug>/group-roles/", mappings.GroupRolesView.as_view(), name="group-roles"
    ),
    path(
        f"{_PROVIDER}scim-tokens/",
        provisioning.ScimTokenViewSet.as_route("list", "create"),
        name="scim-tokens",
    ),
    path(
        f"{_PROVIDER}scim-tokens/<int:pk>/",
        provisioning.ScimTokenViewSet.as_route("revoke"),
        name="scim-token",
    ),
    path(
        f"{_PROVIDER}scim-users/",
        provisioning.ScimUserViewSet.as_route("list", "link"),
        name="scim-users",
    ),
]
