"""API routes under /api/v1/."""

from django.urls import URLPattern, URLResolver, path

from models_registry.api.findings import FindingsView, ModelAliasView, ResolveFindingView
from models_registry.api.imports import ModelImportView
from models_registry.api.models import (
    ModelsView,
    ModelVersionsView,
    ModelVersionView,
    ModelView,
    RefreshMetricsView,
)
from models_registry.api.registries import RegistriesView, RegistryView, SyncNowView
from models_registry.api.retraining import (
    ModelRetrainingsView,
    RetrainingsView,
    RetrainingView,
    TriggersView,
    TriggerView,
    VerifyRetrainingStartView,
    WithdrawView,
)
from models_registry.api.webhooks import WebhookView

PROJECT_PATH = "projects/<slug:slug>/"

urlpatterns: list[URLPattern | URLResolver] = [
    path(f"{PROJECT_PATH}model-registries/", RegistriesView.as_view()),
    path("model-registries/<int:pk>/", RegistryView.as_view()),
    path("model-registries/<int:pk>/sync/", SyncNowView.as_view()),
    path(f"{PROJECT_PATH}models/", ModelsView.as_view()),
    path(f"{PROJECT_PATH}model-import/", ModelImportView.as_view()),
    path("models/<int:pk>/", ModelView.as_view()),
    path("models/<int:pk>/versions/", ModelVersionsView.as_view()),
    path("model-versions/<int:pk>/", ModelVersionView.as_view()),
    path("model-versions/<int:pk>/refresh/", RefreshMetricsView.as_view()),
    path(f"{PROJECT_PATH}model-findings/", FindingsView.as_view()),
    path("model-findings/<int:pk>/settle/", ResolveFindingView.as_view()),
    path(f"{PROJECT_PATH}environments/<slug:name>/model-alias/", ModelAliasView.as_view()),
    path(f"{PROJECT_PATH}retraining-triggers/", TriggersView.as_view()),
    path("retraining-triggers/<int:pk>/", TriggerView.as_view()),
    path(f"{PROJECT_PATH}retraining-requests/", RetrainingsView.as_view()),
    path("models/<int:pk>/retraining-requests/", ModelRetrainingsView.as_view()),
    path("retraining-requests/<int:pk>/", RetrainingView.as_view()),
    path("retraining-requests/<int:pk>/withdraw/", WithdrawView.as_view()),
    path("retraining-requests/<int:pk>/clear/", VerifyRetrainingStartView.as_view()),
    path("mlflow-webhooks/<uuid:key>/", WebhookView.as_view(), name="mlflow-webhook"),
]
