"""API routes for deployments, under /api/v1/."""

from django.urls import URLPattern, URLResolver, include, path

from deployments.admission.urls import api_urlpatterns as admission_urlpatterns
from deployments.advisories.urls import api_urlpatterns as advisory_urlpatterns
from deployments.api.clusters import ClustersView, ClusterView
from deployments.api.datasets import DatasetUsageView, DatasetVersionsView
from deployments.api.deployments import (
    DeploymentsView,
    DeploymentView,
    ManualResultView,
    ResultCallbackView,
)
from deployments.api.environments import EnvironmentView
from deployments.api.findings import (
    AcceptFindingView,
    AdoptLiveStateView,
    FindingDiffView,
    FindingsView,
    RevertDriftView,
)
from deployments.api.imports import ImportView
from deployments.api.inventory import InventoryView
from deployments.api.jobs import JobStatusView
from deployments.api.lineage import (
    EnvironmentLineageView,
    ModelVersionLineageView,
    VersionLineageView,
)
from deployments.api.metrics import MetricHistoryView
from deployments.api.pipeline_runs import (
    PipelineRunView,
    RetryPipelineRunView,
    WaitingPipelineRunView,
)
from deployments.api.readiness import ReadinessView
from deployments.api.retirement import (
    ArchiveProjectView,
    ReinstateEnvironmentView,
    RenameEnvironmentView,
    RetireArtifactView,
    RetireEnvironmentView,
    UnarchiveProjectView,
)
from deployments.api.rollback import RollbackView, UnpinView
from deployments.api.snapshot_folders import SnapshotFoldersView
from deployments.api.snapshot_sources import RetireSourceView, SnapshotSourcesView
from deployments.api.snapshots import SnapshotsView
from deployments.api.stop import StopView
from deployments.api.targets import BindingsView, BindingView, TargetView
from releases.api.urls import CHANGE_REQUEST_PATH

ENVIRONMENT_PATH = "projects/<slug:slug>/environments/<slug:name>/"

urlpatterns: list[URLPattern | URLResolver] = [
    path(f"{CHANGE_REQUEST_PATH}pipeline-run/", PipelineRunView.as_view()),
    path(f"{CHANGE_REQUEST_PATH}pipeline-run/retry/", RetryPipelineRunView.as_view()),
    path(f"{CHANGE_REQUEST_PATH}pipeline-run/waiting/", WaitingPipelineRunView.as_view()),
    path(f"{CHANGE_REQUEST_PATH}stop/", StopView.as_view()),
    path("", include(admission_urlpatterns)),
    path("", include(advisory_urlpatterns)),
    path("", include("deployments.trains.api.urls")),
    path(ENVIRONMENT_PATH, EnvironmentView.as_view()),
    path(f"{ENVIRONMENT_PATH}readiness/", ReadinessView.as_view()),
    path(f"{ENVIRONMENT_PATH}retire/", RetireEnvironmentView.as_view()),
    path(f"{ENVIRONMENT_PATH}rename/", RenameEnvironmentView.as_view()),
    path(f"{ENVIRONMENT_PATH}reinstate/", ReinstateEnvironmentView.as_view()),
    path("projects/<slug:slug>/archive/", ArchiveProjectView.as_view()),
    path("projects/<slug:slug>/unarchive/", UnarchiveProjectView.as_view()),
    path(f"{ENVIRONMENT_PATH}rollback/", RollbackView.as_view()),
    path(f"{ENVIRONMENT_PATH}unpin/", UnpinView.as_view()),
    path(f"{ENVIRONMENT_PATH}import/", ImportView.as_view()),
    path(f"{ENVIRONMENT_PATH}snapshots/", SnapshotsView.as_view()),
    path(f"{ENVIRONMENT_PATH}snapshots/folders/", SnapshotFoldersView.as_view()),
    path(f"{ENVIRONMENT_PATH}snapshot-sources/", SnapshotSourcesView.as_view()),
    path(f"{ENVIRONMENT_PATH}snapshot-sources/<int:pk>/retire/", RetireSourceView.as_view()),
    path(f"{ENVIRONMENT_PATH}retire-artifact/", RetireArtifactView.as_view()),
    path(f"{ENVIRONMENT_PATH}metrics/<path:artifact>/", MetricHistoryView.as_view()),
    path(f"{ENVIRONMENT_PATH}lineage/", EnvironmentLineageView.as_view()),
    path("artifact-versions/<int:pk>/lineage/", VersionLineageView.as_view()),
    path("model-versions/<int:pk>/lineage/", ModelVersionLineageView.as_view()),
    path("inventory/", InventoryView.as_view()),
    path("data/states/", DatasetVersionsView.as_view()),
    path("data/uses/", DatasetUsageView.as_view()),
    path(f"{ENVIRONMENT_PATH}target/", TargetView.as_view()),
    path(f"{ENVIRONMENT_PATH}target/bindings/", BindingsView.as_view()),
    path(f"{ENVIRONMENT_PATH}target/bindings/<int:pk>/", BindingView.as_view()),
    path("findings/", FindingsView.as_view()),
    path("findings/<int:pk>/diff/", FindingDiffView.as_view()),
    path("findings/<int:pk>/accept/", AcceptFindingView.as_view()),
    path("findings/<int:pk>/restore/", RevertDriftView.as_view()),
    path("findings/<int:pk>/adopt/", AdoptLiveStateView.as_view()),
    path("clusters/", ClustersView.as_view()),
    path("clusters/<slug:name>/", ClusterView.as_view()),
    path("deployments/", DeploymentsView.as_view()),
    path("deployments/<int:pk>/", DeploymentView.as_view()),
    path("deployments/<int:pk>/attest/", ManualResultView.as_view()),
    path("deployments/<int:pk>/job-status/", JobStatusView.as_view()),
    path("deployments/<int:pk>/report/", ResultCallbackView.as_view()),
]
