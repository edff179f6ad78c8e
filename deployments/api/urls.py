"""API routes for deployments, under /api/v1/."""

from django.urls import URLPattern, URLResolver, include, path

from deployments.admission.urls import api_urlpatterns as admission_urlpatterns
from deployments.advisories.urls import api_urlpatterns as advisory_urlpatterns
from deployments.api.clusters import ClusterViewSet
from deployments.api.datasets import DatasetViewSet
from deployments.api.deployments import DeploymentsView, DeploymentViewSet, ResultCallbackView
from deployments.api.environments import EnvironmentDetailViewSet
from deployments.api.findings import FindingsView, FindingViewSet
from deployments.api.imports import ImportView
from deployments.api.inventory import InventoryView
from deployments.api.jobs import JobStatusView
from deployments.api.lineage import LineageViewSet
from deployments.api.metrics import MetricHistoryView
from deployments.api.pipeline_runs import PipelineRunViewSet, WaitingPipelineRunView
from deployments.api.readiness import ReadinessView
from deployments.api.retirement import EnvironmentLifecycleViewSet, ProjectArchiveViewSet
from deployments.api.rollback import RollbackViewSet
from deployments.api.snapshot_folders import SnapshotFoldersView
from deployments.api.snapshot_sources import SnapshotSourceViewSet
from deployments.api.snapshots import SnapshotViewSet
from deployments.api.stop import StopView
from deployments.api.targets import BindingViewSet, TargetViewSet
from releases.api.urls import CHANGE_REQUEST_PATH

ENVIRONMENT_PATH = "projects/<slug:slug>/environments/<slug:name>/"

urlpatterns: list[URLPattern | URLResolver] = [
    path(f"{CHANGE_REQUEST_PATH}pipeline-run/", PipelineRunViewSet.as_route("read")),
    path(f"{CHANGE_REQUEST_PATH}pipeline-run/retry/", PipelineRunViewSet.as_route("retry")),
    path(f"{CHANGE_REQUEST_PATH}pipeline-run/waiting/", WaitingPipelineRunView.as_view()),
    path(f"{CHANGE_REQUEST_PATH}stop/", StopView.as_view()),
    path("", include(admission_urlpatterns)),
    path("", include(advisory_urlpatterns)),
    path("", include("deployments.trains.api.urls")),
    path(ENVIRONMENT_PATH, EnvironmentDetailViewSet.as_route("read", "change")),
    path(f"{ENVIRONMENT_PATH}readiness/", ReadinessView.as_view()),
    path(f"{ENVIRONMENT_PATH}retire/", EnvironmentLifecycleViewSet.as_route("retire")),
    path(f"{ENVIRONMENT_PATH}rename/", EnvironmentLifecycleViewSet.as_route("rename")),
    path(f"{ENVIRONMENT_PATH}reinstate/", EnvironmentLifecycleViewSet.as_route("reinstate")),
    path("projects/<slug:slug>/archive/", ProjectArchiveViewSet.as_route("archive")),
    path("projects/<slug:slug>/unarchive/", ProjectArchiveViewSet.as_route("unarchive")),
    path(f"{ENVIRONMENT_PATH}rollback/", RollbackViewSet.as_route("roll_back")),
    path(f"{ENVIRONMENT_PATH}unpin/", RollbackViewSet.as_route("unpin")),
    path(f"{ENVIRONMENT_PATH}import/", ImportView.as_view()),
    path(f"{ENVIRONMENT_PATH}snapshots/", SnapshotViewSet.as_route("list", "create")),
    path(f"{ENVIRONMENT_PATH}snapshots/folders/", SnapshotFoldersView.as_view()),
    path(f"{ENVIRONMENT_PATH}snapshot-sources/", SnapshotSourceViewSet.as_route("list")),
    path(
        f"{ENVIRONMENT_PATH}snapshot-sources/<int:pk>/retire/",
        SnapshotSourceViewSet.as_route("retire"),
    ),
    path(
        f"{ENVIRONMENT_PATH}retire-artifact/",
        EnvironmentLifecycleViewSet.as_route("retire_artifact"),
    ),
    path(f"{ENVIRONMENT_PATH}metrics/<path:artifact>/", MetricHistoryView.as_view()),
    path(f"{ENVIRONMENT_PATH}lineage/", LineageViewSet.as_route("read_environment")),
    path("artifact-versions/<int:pk>/lineage/", LineageViewSet.as_route("read_artifact_version")),
    path("model-versions/<int:pk>/lineage/", LineageViewSet.as_route("read_model_version")),
    path("inventory/", InventoryView.as_view()),
    path("data/states/", DatasetViewSet.as_route("states")),
    path("data/uses/", DatasetViewSet.as_route("uses")),
    path(f"{ENVIRONMENT_PATH}target/", TargetViewSet.as_route("read", "set")),
    path(f"{ENVIRONMENT_PATH}target/bindings/", BindingViewSet.as_route("add")),
    path(f"{ENVIRONMENT_PATH}target/bindings/<int:pk>/", BindingViewSet.as_route("remove")),
    path("findings/", FindingsView.as_view()),
    path("findings/<int:pk>/diff/", FindingViewSet.as_route("diff")),
    path("findings/<int:pk>/accept/", FindingViewSet.as_route("accept")),
    path("findings/<int:pk>/restore/", FindingViewSet.as_route("restore")),
    path("findings/<int:pk>/adopt/", FindingViewSet.as_route("adopt")),
    path("clusters/", ClusterViewSet.as_route("list", "create")),
    path("clusters/<slug:name>/", ClusterViewSet.as_route("read", "update", "remove")),
    path("deployments/", DeploymentsView.as_view()),
    path("deployments/<int:pk>/", DeploymentViewSet.as_route("read")),
    path("deployments/<int:pk>/attest/", DeploymentViewSet.as_route("attest")),
    path("deployments/<int:pk>/job-status/", JobStatusView.as_view()),
    path("deployments/<int:pk>/report/", ResultCallbackView.as_view()),
]
