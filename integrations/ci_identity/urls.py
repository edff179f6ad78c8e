"""Page routes for OIDC trusts."""

from django.urls import URLPattern, URLResolver, path

from integrations.ci_identity.views import trusts as views

app_name = "ci-identity"

OIDC_TRUSTS_PATH = "service-accounts/<username:username>/trusts/"

urlpatterns: list[URLPattern | URLResolver] = [
    path(OIDC_TRUSTS_PATH, views.OidcTrustsPage.as_view(), name="trusts"),
    path(
        f"{OIDC_TRUSTS_PATH}<int:pk>/end/", views.RevokeOidcTrustAction.as_view(), name="end-trust"
    ),
    path(f"{OIDC_TRUSTS_PATH}<slug:kind>/", views.OidcTrustsPage.as_view(), name="trusts-of"),
]
