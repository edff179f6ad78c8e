"""API routes for OIDC trusts, under /api/v1/."""

from django.urls import URLPattern, URLResolver, path

from integrations.ci_identity.api.tokens import AudienceView, JobTokensView
from integrations.ci_identity.api.trusts import RevokeTrustView, TrustsView

TRUSTS = "service-accounts/<api_name:username>/trusts/"

urlpatterns: list[URLPattern | URLResolver] = [
    path("ci/audience/", AudienceView.as_view()),
    path("ci/tokens/", JobTokensView.as_view()),
    path(TRUSTS, TrustsView.as_view()),
    path(f"{TRUSTS}<int:pk>/end/", RevokeTrustView.as_view()),
]
