"""The root URL configuration: pages at the root, the REST API under /api/v1/."""

from allauth.account import views as account
from django.urls import include, path

# Patterns are matched in order, so the routes that pipelines poll come first.
api_v1 = [
    path("", include("releases.api.urls")),
    path("", include("portal.api.urls")),
    path("", include("portal.configuration.api")),
    path("", include("catalog.api.urls")),
    path("", include("catalog.secrets.api")),
    path("", include("deployments.api.urls")),
    path("", include("models_registry.api.urls")),
    path("", include("assurance.api.urls")),
    path("", include("integrations.notifications.api.urls")),
    path("", include("integrations.ci_identity.api.urls")),
    path("", include("integrations.alerts.api.urls")),
    path("", include("integrations.ci_gates.api.urls")),
    path("", include("integrations.git_providers.api.urls")),
]

# Expose only these allauth views. The others would let users change their email addresses without
# an audit event. Separation of duties relies on those addresses to match commit authors to users.
accounts = [
    path("login/", account.login, name="account_login"),
    path("logout/", account.logout, name="account_logout"),
    path("inactive/", account.account_inactive, name="account_inactive"),
    path("signup/", account.signup, name="account_signup"),  # Shows that sign-up is closed.
    path("password/change/", account.password_change, name="account_change_password"),
]

handler500 = "portal.views.server_error.handle_server_error"

urlpatterns = [
    path("api/v1/", include(api_v1)),
    path("accounts/", include(accounts)),
    path("cli/", include("integrations.cli.urls")),
    path("", include("portal.page_urls")),
    path("", include("catalog.urls")),
    path("", include("catalog.secrets.urls")),
    path("", include("releases.urls")),
    path("", include("deployments.urls")),
    path("", include("models_registry.urls")),
    path("", include("assurance.urls")),
    path("", include("integrations.ci_identity.urls")),
    path("", include("integrations.notifications.urls")),
    path("", include("integrations.alerts.urls")),
    path("", include("integrations.ci_gates.urls")),
    path("", include("integrations.git_providers.urls")),
]
