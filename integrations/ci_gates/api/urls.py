"""API routes for CI gates, under /api/v1/."""

from django.urls import URLPattern, URLResolver, path

from integrations.ci_gates.api.builds import BuildStatusView
from integrations.ci_gates.api.claims import JobClaimView, ReportOnlyStartView
from integrations.ci_gates.api.connection_tests import ConnectionTestView, GateDryRunView
from integrations.ci_gates.api.views import (
    ClearanceView,
    GateCheckView,
    GateConnectionViewSet,
    GateRequestsView,
    GateWebhookView,
    RunResultView,
)
from releases.api.urls import CHANGE_REQUEST_PATH

PROJECT_PATH = "projects/<slug:slug>/"

urlpatterns: list[URLPattern | URLResolver] = [
    path(f"{PROJECT_PATH}gates/", GateConnectionViewSet.as_route("list", "connect")),
    path(f"{PROJECT_PATH}gate-requests/", GateRequestsView.as_view()),
    path(f"{PROJECT_PATH}environments/<slug:name>/gate/", GateCheckView.as_view()),
    path(f"{PROJECT_PATH}environments/<slug:name>/gate/build/", BuildStatusView.as_view()),
    path(f"{PROJECT_PATH}environments/<slug:name>/gate/claim/", JobClaimView.as_view()),
    path(
        f"{PROJECT_PATH}environments/<slug:name>/gate/report-only/", ReportOnlyStartView.as_view()
    ),
    path(f"{PROJECT_PATH}environments/<slug:name>/gate/result/", RunResultView.as_view()),
    path(f"{PROJECT_PATH}environments/<slug:name>/gate/test/", GateDryRunView.as_view()),
    path(f"{CHANGE_REQUEST_PATH}clearance/", ClearanceView.as_view()),
    path("gates/<int:pk>/", GateConnectionViewSet.as_route("disconnect")),
    path("gates/<int:pk>/test/", ConnectionTestView.as_view()),
    path("gate-calls/<uuid:key>/", GateWebhookView.as_view()),
]
