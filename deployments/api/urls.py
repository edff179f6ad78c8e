"""API routes for deployments, under /api/v1/."""

from django.urls import URLPattern, URLResolver, path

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
    FindingsView,
    RevertDriftView,
)
from deployments.api.lineage import (
    EnvironmentLineageView,
    ModelVersionLineageView,
    VersionLineageView,
)
from deployments.api.metrics import MetricHistoryView
from deployments.api.retirement import (
    ArchiveView,
    ReinstateView,
    RenameView,
    RetireView,
    UnarchiveView,
)
from deployments.api.rollback import RollbackView, UnpinView
from deployments.api.snapshots import SnapshotsView
from deployments.api.targets import BindingsView, BindingView, TargetView

ENVIRONMENT = "projects/<slug:slug>/environments/<slug:name>/"

urlpatterns: list[URLPattern | URLResolver] = [
    path(ENVIRONMENT, EnvironmentView.as_view()),
    path(f"{ENVIRONMENT}retire/", RetireView.as_view()),
    path(f"{ENVIRONMENT}rename/", RenameView.as_view()),
    path(f"{ENVIRONMENT}reinstate/", ReinstateView.as_view()),
    path("projects/<slug:slug>/archive/", ArchiveView.as_view()),
    path("projects/<slug:slug>/unarchive/", UnarchiveView.as_view()),
    path(f"{ENVIRONMENT}rollback/", RollbackView.as_view()),
    path(f"{ENVIRONMENT}unpin/", UnpinView.as_view()),
    path(f"{ENVIRONMENT}snapshots/", SnapshotsView.as_view()),
    path(f"{ENVIRONMENT}metrics/<path:artifact>/", MetricHistoryView.as_view()),
    path(f"{ENVIRONMENT}lineage/", EnvironmentLineageView.as_view()),
    path("artifact-versions/<int:pk>/lineage/", VersionLineageView.as_view()),
    path("model-versions/<int:pk>/lineage/", ModelVersionLineageView.as_view()),
    path("data/states/", DatasetVersionsView.as_view()),
    path("data/uses/", DatasetUsageView.as_view()),
    path(f"{ENVIRONMENT}target/", TargetView.as_view()),
    path(f"{ENVIRONMENT}target/bindings/", BindingsView.as_view()),
    path(f"{ENVIRONMENT}target/bindings/<int:pk>/", BindingView.as_view()),
    path("findings/", FindingsView.as_view()),
    path("findings/<int:pk>/accept/", AcceptFindingView.as_view()),
    path("findings/<int:pk>/restore/", RevertDriftView.as_view()),
    path("findings/<int:pk>/adopt/", AdoptLiveStateView.as_view()),
    path("clusters/", ClustersView.as_view()),
    path("clusters/<slug:name>/", ClusterView.as_view()),
    path("deployments/", DeploymentsView.as_view()),
    path("deployments/<int:pk>/", DeploymentView.as_view()),
    path("deployments/<int:pk>/attest/", ManualResultView.as_view()),
    path("deployments/<int:pk>/report/", ResultCallbackView.as_view()),
]
