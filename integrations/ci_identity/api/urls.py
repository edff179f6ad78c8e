"""API routes for OIDC trusts, under /api/v1/."""

from django.urls import URLPattern, URLResolver, path

from integrations.ci_identity.api.tokens import AudienceView, JobTokensView
from integrations.ci_identity.api.trusts import TrustViewSet

OIDC_TRUSTS_PATH = "service-accounts/<api_name:username>/trusts/"

urlpatterns: list[URLPattern | URLResolver] = [
    path("ci/audience/", AudienceView.as_view()),
    path("ci/tokens/", JobTokensView.as_view()),
    path(OIDC_TRUSTS_PATH, TrustViewSet.as_route("list", "add")),
    path(f"{OIDC_TRUSTS_PATH}<int:pk>/end/", TrustViewSet.as_route("end")),
]
