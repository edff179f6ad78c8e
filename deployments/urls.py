"""Page routes for deployments."""

from django.urls import URLPattern, URLResolver, path

from deployments.views import environments, findings, lineage, metrics, retirement, targets

app_name = "deployments"

ENVIRONMENT = "projects/<slug:slug>/environments/<slug:name>/"

urlpatterns: list[URLPattern | URLResolver] = [
    path(ENVIRONMENT, environments.EnvironmentPage.as_view(), name="environment"),
    path(f"{ENVIRONMENT}rollback/", environments.RollBack.as_view(), name="roll-back"),
    path(f"{ENVIRONMENT}unpin/", environments.Unpin.as_view(), name="unpin"),
    path(f"{ENVIRONMENT}seen/", environments.LiveStateFragment.as_view(), name="seen"),
    path(
        f"{ENVIRONMENT}metrics/<path:artifact>/",
        metrics.MetricHistoryPage.as_view(),
        name="measured",
    ),
    path(
        f"{ENVIRONMENT}lineage/",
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
    path("data/", lineage.DatasetPage.as_view(), name="data"),
    path(f"{ENVIRONMENT}lock/", environments.LockEnvironment.as_view(), name="lock"),
    path(f"{ENVIRONMENT}unlock/", environments.UnlockEnvironment.as_view(), name="unlock"),
    path(f"{ENVIRONMENT}retire/", retirement.RetireEnvironment.as_view(), name="retire"),
    path(f"{ENVIRONMENT}rename/", retirement.RenameEnvironment.as_view(), name="rename"),
    path(f"{ENVIRONMENT}reinstate/", retirement.ReinstateEnvironment.as_view(), name="reinstate"),
    path("projects/<slug:slug>/archive/", retirement.ArchiveProject.as_view(), name="archive"),
    path(
        "projects/<slug:slug>/unarchive/", retirement.UnarchiveProject.as_view(), name="unarchive"
    ),
    path("findings/", findings.FindingsPage.as_view(), name="findings"),
    path("findings/<int:pk>/", findings.FindingPage.as_view(), name="finding"),
    path("findings/<int:pk>/accept/", findings.AcceptFinding.as_view(), name="accept-finding"),
    path("findings/<int:pk>/restore/", findings.RevertDrift.as_view(), name="restore-finding"),
    path("findings/<int:pk>/adopt/", findings.AdoptLiveState.as_view(), name="adopt-finding"),
    path(f"{ENVIRONMENT}target/", targets.SetTarget.as_view(), name="set-target"),
    path(
        f"{ENVIRONMENT}target/test/", targets.ConnectionTestFragment.as_view(), name="target-tested"
    ),
    path(f"{ENVIRONMENT}target/test/now/", targets.TestConnection.as_view(), name="test-target"),
    path(f"{ENVIRONMENT}bindings/", targets.AddBinding.as_view(), name="add-binding"),
    path(
        f"{ENVIRONMENT}bindings/<int:pk>/remove/",
        targets.RemoveBinding.as_view(),
        name="remove-binding",
    ),
]
