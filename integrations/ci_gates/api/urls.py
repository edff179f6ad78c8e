"""API routes for CI gates, under /api/v1/."""

from django.urls import URLPattern, URLResolver, path

from integrations.ci_gates.api.views import (
    ClearanceView,
    GateCheckView,
    GateRequestsView,
    GatesView,
    GateView,
    GateWebhookView,
    RunResultView,
)
from releases.api.urls import CHANGE_REQUEST

PROJECT = "projects/<slug:slug>/"

urlpatterns: list[URLPattern | URLResolver] = [
    path(f"{PROJECT}gates/", GatesView.as_view()),
    path(f"{PROJECT}gate-requests/", GateRequestsView.as_view()),
    path(f"{PROJECT}environments/<slug:name>/gate/", GateCheckView.as_view()),
    path(f"{PROJECT}environments/<slug:name>/gate/result/", RunResultView.as_view()),
    path(f"{CHANGE_REQUEST}clearance/", ClearanceView.as_view()),
    path("gates/<int:pk>/", GateView.as_view()),
    path("gate-calls/<uuid:key>/", GateWebhookView.as_view()),
]
