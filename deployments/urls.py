"""Page routes for deployments."""

from django.urls import URLPattern, URLResolver, include, path

from deployments.views import (
    clusters,
    environments,
    finding_list,
    findings,
    imports,
    inventory,
    lineage,
    metrics,
    readiness,
    retirement,
    rollback,
    snapshot_sources,
    target_settings,
    targets,
)

app_name = "deployments"

ENVIRONMENT_PATH = "projects/<slug:slug>/environments/<slug:name>/"

urlpatterns: list[URLPattern | URLResolver] = [
    path("", include("deployments.admission.urls")),
    path("", include("deployments.advisories.urls")),
    path("", include("deployments.trains.urls")),
    path(ENVIRONMENT_PATH, environments.EnvironmentPage.as_view(), name="environment"),
    path(f"{ENVIRONMENT_PATH}rollback/", rollback.RollBackEnvironment.as_view(), name="roll-back"),
    path(f"{ENVIRONMENT_PATH}readiness/", readiness.ReadinessPage.as_view(), name="readiness"),
    path(f"{ENVIRONMENT_PATH}enforce/", readiness.EnforcePolicy.as_view(), name="enforce"),
    path(
        f"{ENVIRONMENT_PATH}report-only/", readiness.EnableReportOnly.as_view(), name="report-only"
    ),
    path(f"{ENVIRONMENT_PATH}unpin/", environments.UnpinEnvironment.as_view(), name="unpin"),
    path(f"{ENVIRONMENT_PATH}import/", imports.ImportPage.as_view(), name="import"),
    path(
        f"{ENVIRONMENT_PATH}import/read/", imports.ReadLiveState.as_view(), name="read-live-state"
    ),
    path(f"{ENVIRONMENT_PATH}seen/", environments.LiveStateFragment.as_view(), name="seen"),
    path(
        f"{ENVIRONMENT_PATH}metrics/<path:artifact>/",
        metrics.MetricHistoryPage.as_view(),
        name="measured",
    ),
    path(
        f"{ENVIRONMENT_PATH}lineage/",
        lineage.EnvironmentLineage.as_view(),
        name="environment-lineage",
    ),
    path(
        "artifact-versions/<int:pk>/lineage/",
        lineage.VersionLineage.as_view(),
        name="version-lineage",
    ),
    path(
        "model-versions/<int:pk>/lineage/",
        lineage.ModelVersionLineage.as_view(),
        name="model-version-lineage",
    ),
    path("clusters/", clusters.ClustersPage.as_view(), name="clusters"),
    path("clusters/<slug:name>/", clusters.ClusterPage.as_view(), name="cluster"),
    path("clusters/<slug:name>/remove/", clusters.RemoveCluster.as_view(), name="cluster-remove"),
    path("inventory/", inventory.InventoryPage.as_view(), name="inventory"),
    path("data/", lineage.DatasetPage.as_view(), name="data"),
    path(f"{ENVIRONMENT_PATH}lock/", environments.LockEnvironment.as_view(), name="lock"),
    path(f"{ENVIRONMENT_PATH}unlock/", environments.UnlockEnvironment.as_view(), name="unlock"),
    path(f"{ENVIRONMENT_PATH}retire/", retirement.RetireEnvironment.as_view(), name="retire"),
    path(f"{ENVIRONMENT_PATH}rename/", retirement.RenameEnvironment.as_view(), name="rename"),
    path(
        f"{ENVIRONMENT_PATH}reinstate/", retirement.ReinstateEnvironment.as_view(), name="reinstate"
    ),
    path("projects/<slug:slug>/archive/", retirement.ArchiveProject.as_view(), name="archive"),
    path(
        "projects/<slug:slug>/unarchive/", retirement.UnarchiveProject.as_view(), name="unarchive"
    ),
    path(
        f"{ENVIRONMENT_PATH}retire-artifact/",
        retirement.RetireArtifactPage.as_view(),
        name="retire-artifact",
    ),
    path(
        f"{ENVIRONMENT_PATH}settings/snapshots/",
        snapshot_sources.SnapshotSourcesPage.as_view(),
        name="snapshot-sources",
    ),
    path(
        f"{ENVIRONMENT_PATH}settings/snapshots/token/",
        snapshot_sources.CreateSnapshotToken.as_view(),
        name="snapshot-token",
    ),
    path(
        f"{ENVIRONMENT_PATH}settings/snapshots/<int:pk>/retire/",
        snapshot_sources.RetireSource.as_view(),
        name="retire-source",
    ),
    path("findings/", finding_list.FindingsPage.as_view(), name="findings"),
    path("findings/<int:pk>/", findings.FindingPage.as_view(), name="finding"),
    path("findings/<int:pk>/accept/", findings.AcceptFinding.as_view(), name="accept-finding"),
    path("findings/<int:pk>/assign/", findings.AssignFinding.as_view(), name="assign-finding"),
    path("findings/<int:pk>/restore/", findings.RevertDrift.as_view(), name="restore-finding"),
    path("findings/<int:pk>/adopt/", findings.AdoptLiveState.as_view(), name="adopt-finding"),
    path(
        f"{ENVIRONMENT_PATH}settings/target/",
        target_settings.TargetSettingsPage.as_view(),
        name="target-settings",
    ),
    path(
        f"{ENVIRONMENT_PATH}target/", targets.DeploymentTargetFormPage.as_view(), name="set-target"
    ),
    path(
        f"{ENVIRONMENT_PATH}target/test/",
        targets.ConnectionTestFragment.as_view(),
        name="target-tested",
    ),
    path(
        f"{ENVIRONMENT_PATH}target/test/now/", targets.TestConnection.as_view(), name="test-target"
    ),
    path(
        f"{ENVIRONMENT_PATH}bindings/", targets.AddWorkloadBindingPage.as_view(), name="add-binding"
    ),
    path(
        f"{ENVIRONMENT_PATH}bindings/<int:pk>/remove/",
        targets.RemoveWorkloadBinding.as_view(),
        name="remove-binding",
    ),
]
