"""The root URL configuration: pages at the root, the REST API under /api/v1/."""

from django.urls import include, path

# Patterns are matched in order, so the routes that pipelines poll come first.
api_v1 = [
    path("", include("releases.api.urls")),
    path("", include("portal.api.urls")),
    path("", include("portal.dashboard.api")),
    path("", include("portal.configuration.api")),
    path("", include("catalog.api.urls")),
    path("", include("catalog.secrets.api")),
    path("", include("deployments.api.urls")),
    path("", include("deployments.manual_fixes.api")),
    path("", include("models_registry.api.urls")),
    path("", include("models_registry.inventory.api")),
    path("", include("assurance.api.urls")),
    path("", include("integrations.notifications.api.urls")),
    path("", include("integrations.ci_identity.api.urls")),
    path("", include("integrations.alerts.api.urls")),
    path("", include("integrations.monitoring.api")),
    path("", include("integrations.ci_gates.api.urls")),
    path("", include("integrations.git_providers.api.urls")),
    path("", include("integrations.github_app.api.urls")),
    path("", include("integrations.sso.api.urls")),
    path("", include("integrations.directory.api.urls")),
]

handler500 = "portal.views.server_error.handle_server_error"

urlpatterns = [
    path("api/v1/", include(api_v1)),
    path("accounts/", include("portal.accounts.urls")),
    path("cli/", include("integrations.cli.urls")),
    path("", include("portal.page_urls")),
    path("", include("catalog.urls")),
    path("", include("catalog.secrets.urls")),
    path("", include("releases.urls")),
    path("", include("deployments.urls")),
    path("", include("deployments.manual_fixes.urls")),
    path("", include("models_registry.urls")),
    path("", include("portal.model_inventory.urls")),
    path("", include("assurance.urls")),
    path("", include("integrations.ci_identity.urls")),
    path("", include("integrations.notifications.urls")),
    path("", include("integrations.alerts.urls")),
    path("", include("integrations.monitoring.urls")),
    path("", include("integrations.ci_gates.urls")),
    path("", include("integrations.git_providers.urls")),
    path("", include("integrations.github_app.urls")),
    path("", include("integrations.sso.urls")),
    path("", include("integrations.directory.urls")),
]
