"""API routes under /api/v1/."""

from django.urls import URLPattern, URLResolver, path

from models_registry.api.findings import ModelAliasViewSet, ModelFindingViewSet
from models_registry.api.imports import ModelImportViewSet
from models_registry.api.models import ModelVersionViewSet, RegisteredModelViewSet
from models_registry.api.registries import RegistryViewSet
from models_registry.api.retraining import RetrainingViewSet, TriggerViewSet
from models_registry.api.webhooks import WebhookView

PROJECT_PATH = "projects/<slug:slug>/"

urlpatterns: list[URLPattern | URLResolver] = [
    path(f"{PROJECT_PATH}model-registries/", RegistryViewSet.as_route("list", "create")),
    path("model-registries/<int:pk>/", RegistryViewSet.as_route("read", "change")),
    path("model-registries/<int:pk>/sync/", RegistryViewSet.as_route("sync")),
    path(f"{PROJECT_PATH}models/", RegisteredModelViewSet.as_route("list")),
    path(f"{PROJECT_PATH}model-import/", ModelImportViewSet.as_route("read", "create")),
    path("models/<int:pk>/", RegisteredModelViewSet.as_route("read")),
    path("models/<int:pk>/versions/", ModelVersionViewSet.as_route("list")),
    path("model-versions/<int:pk>/", ModelVersionViewSet.as_route("read")),
    path("model-versions/<int:pk>/refresh/", ModelVersionViewSet.as_route("refresh")),
    path(f"{PROJECT_PATH}model-findings/", ModelFindingViewSet.as_route("list")),
    path("model-findings/<int:pk>/settle/", ModelFindingViewSet.as_route("resolve")),
    path(
        f"{PROJECT_PATH}environments/<slug:name>/model-alias/",
        ModelAliasViewSet.as_route("read", "choose"),
    ),
    path(f"{PROJECT_PATH}retraining-triggers/", TriggerViewSet.as_route("list", "create")),
    path("retraining-triggers/<int:pk>/", TriggerViewSet.as_route("read", "change")),
    path(f"{PROJECT_PATH}retraining-requests/", RetrainingViewSet.as_route("list")),
    path("models/<int:pk>/retraining-requests/", RetrainingViewSet.as_route("create")),
    path("retraining-requests/<int:pk>/", RetrainingViewSet.as_route("read")),
    path("retraining-requests/<int:pk>/withdraw/", RetrainingViewSet.as_route("withdraw")),
    path("retraining-requests/<int:pk>/clear/", RetrainingViewSet.as_route("clear")),
    path("mlflow-webhooks/<uuid:key>/", WebhookView.as_view(), name="mlflow-webhook"),
]
