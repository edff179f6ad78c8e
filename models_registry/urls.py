"""Page routes of the model registry app."""

from django.urls import URLPattern, URLResolver, path

from models_registry.views import aliases, models, registries, retraining

app_name = "models_registry"

PROJECT_PATH = "projects/<slug:slug>/"
REGISTRY_PATH = "model-registries/<int:pk>/"
RETRAINING_PATH = "retraining-requests/<int:pk>/"

urlpatterns: list[URLPattern | URLResolver] = [
    path(f"{PROJECT_PATH}models/", models.ModelsPage.as_view(), name="models"),
    path("models/<int:pk>/", models.ModelPage.as_view(), name="model"),
    path("model-versions/<int:pk>/", models.ModelVersionPage.as_view(), name="version"),
    path(
        "model-versions/<int:pk>/refresh/", models.RefreshMetrics.as_view(), name="refresh-metrics"
    ),
    path("model-versions/<int:pk>/vouch/", models.VouchForVersion.as_view(), name="vouch"),
    path(
        "model-findings/<int:pk>/settle/",
        models.ResolveFindingPage.as_view(),
        name="settle-finding",
    ),
    path(
        f"{PROJECT_PATH}model-registries/",
        registries.RegistryListPage.as_view(),
        name="registries",
    ),
    path(
        f"{PROJECT_PATH}new-model-registry/",
        registries.NewRegistryPage.as_view(),
        name="new-registry",
    ),
    path(
        f"{PROJECT_PATH}model-registries/models/",
        registries.ModelListFragment.as_view(),
        name="model-list",
    ),
    path(
        f"{PROJECT_PATH}environments/<slug:name>/model-alias/",
        aliases.ModelAliasPage.as_view(),
        name="model-alias",
    ),
    path(REGISTRY_PATH, registries.RegistryPage.as_view(), name="registry"),
    path(f"{REGISTRY_PATH}live/", registries.SyncStatusFragment.as_view(), name="registry-live"),
    path(f"{REGISTRY_PATH}sync/", registries.SyncRegistryNow.as_view(), name="sync-now"),
    path(f"{REGISTRY_PATH}edit/", registries.EditRegistryPage.as_view(), name="edit-registry"),
    path(
        "models/<int:pk>/ask-for-retraining/",
        retraining.RequestRetrainingPage.as_view(),
        name="ask-for-retraining",
    ),
    path(
        "models/<int:pk>/retraining-trigger/",
        retraining.ModelTriggerPage.as_view(),
        name="model-trigger",
    ),
    path(
        f"{PROJECT_PATH}retraining-trigger/",
        retraining.TriggerPage.as_view(),
        name="project-trigger",
    ),
    path(RETRAINING_PATH, retraining.RetrainingPage.as_view(), name="retraining"),
    path(
        f"{RETRAINING_PATH}live/",
        retraining.RetrainingStatusFragment.as_view(),
        name="retraining-live",
    ),
    path(
        f"{RETRAINING_PATH}withdraw/",
        retraining.WithdrawRetraining.as_view(),
        name="withdraw-retraining",
    ),
    path(
        f"{RETRAINING_PATH}clear/",
        retraining.VerifyRetrainingStartPage.as_view(),
        name="clear-retraining",
    ),
]
