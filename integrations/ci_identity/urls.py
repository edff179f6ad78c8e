"""Page routes for OIDC trusts."""

from django.urls import URLPattern, URLResolver, path

from integrations.ci_identity.views import trusts as views

app_name = "ci-identity"

TRUSTS = "service-accounts/<username:username>/trusts/"

urlpatterns: list[URLPattern | URLResolver] = [
    path(TRUSTS, views.TrustsPage.as_view(), name="trusts"),
    path(f"{TRUSTS}<int:pk>/end/", views.RevokeTrustAction.as_view(), name="end-trust"),
    path(f"{TRUSTS}<slug:kind>/", views.TrustsPage.as_view(), name="trusts-of"),
]
