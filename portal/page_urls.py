"""URLs of pages that span apps: inbox, search, project overview, change requests and health."""

from django.urls import URLPattern, URLResolver, path, register_converter

from deployments.views.stop import StopDeploymentPage
from portal.dashboard.views import DashboardLiveFragment, DashboardPage
from portal.help.views import HelpImage, HelpPage
from portal.model_inventory.views import InventoryPage
from portal.system import health
from portal.views import (
    board,
    change_requests,
    changes,
    dry_run,
    finding_export,
    inbox,
    inventory_export,
    pipeline,
    project,
    project_copy,
    quarantines,
    restore_recovery,
    risk_summary,
    search,
    settings_index,
    setup,
    system,
)
from releases.views.converters import ChangeRequestConverter
from releases.views.reschedule import Reschedule
from releases.views.waiver_requests import DeclineWaiverRequest, RequestWaiver
from releases.views.waivers import WaiveGate

register_converter(ChangeRequestConverter, "change_request")

app_name = "portal"

CHANGE_REQUEST_PREFIX = "change-requests/<change_request:number>/"

urlpatterns: list[URLPattern | URLResolver] = [
    path("livez", health.liveness, name="livez"),
    path("readyz", health.readiness, name="readyz"),
    path("readyz/web", health.web_readiness, name="readyz-web"),
    path("metrics", system.metrics, name="metrics"),
    path("", inbox.InboxPage.as_view(), name="inbox"),
    path("after-restore/", restore_recovery.RestoreRecoveryPage.as_view(), name="after-restore"),
    path(
        "after-restore/confirm/",
        restore_recovery.ConfirmLiveState.as_view(),
        name="confirm-what-runs",
    ),
    path(
        f"{CHANGE_REQUEST_PREFIX}risks/",
        risk_summary.RiskSummaryFragment.as_view(),
        name="risk-summary",
    ),
    path("bars/", quarantines.QuarantineListPage.as_view(), name="bars"),
    path("bars/<int:pk>/", quarantines.QuarantineDetailPage.as_view(), name="bar"),
    path("bars/<int:pk>/lift/", quarantines.RemoveQuarantine.as_view(), name="lift-bar"),
    path("inbox/", inbox.InboxLiveFragment.as_view(), name="live-inbox"),
    path(
        "inventory/export.csv", inventory_export.InventoryExport.as_view(), name="inventory-export"
    ),
    path("dashboard/", DashboardPage.as_view(), name="dashboard"),
    path("dashboard/live/", DashboardLiveFragment.as_view(), name="dashboard-live"),
    path("models/", InventoryPage.as_view(), name="models"),
    path("settings/", settings_index.SettingsPage.as_view(), name="settings"),
    path("system/", system.SystemPage.as_view(), name="system"),
    path("help/", HelpPage.as_view(), name="help"),
    path("help/images/<slug:name>.png", HelpImage.as_view(), name="help-image"),
    path("help/<path:name>/", HelpPage.as_view(), name="help-page"),
    path("new-project/copy/", project_copy.CopyProjectPage.as_view(), name="copy-project"),
    path("search/", search.SearchPage.as_view(), name="search"),
    path("projects/<slug:slug>/", project.OverviewPage.as_view(), name="project"),
    path("projects/<slug:slug>/set-up/", setup.SetupPage.as_view(), name="set-up"),
    path(
        "projects/<slug:slug>/set-up/<slug:step>/",
        setup.SubmitSetupStep.as_view(),
        name="set-up-step",
    ),
    path("projects/<slug:slug>/pipeline/", pipeline.PipelinePage.as_view(), name="pipeline"),
    path(
        "projects/<slug:slug>/pipeline/trigger/",
        pipeline.PipelineTriggerPage.as_view(),
        name="pipeline-trigger",
    ),
    path("projects/<slug:slug>/check/", dry_run.DryRunPage.as_view(), name="check"),
    path("change-requests/", changes.ChangesPage.as_view(), name="changes"),
    path("change-requests/export.csv", changes.ChangesExport.as_view(), name="changes-file"),
    path("change-requests/board/", board.StartBoardReview.as_view(), name="board"),
    path("change-requests/board/summary/", board.BoardSummaryPage.as_view(), name="board-summary"),
    path("change-requests/board/decisions.csv", board.BoardExport.as_view(), name="board-file"),
    path(f"{CHANGE_REQUEST_PREFIX}board/", board.BoardItemPage.as_view(), name="board-item"),
    path(
        f"{CHANGE_REQUEST_PREFIX}board/approve/", board.BoardApprove.as_view(), name="board-approve"
    ),
    path(f"{CHANGE_REQUEST_PREFIX}board/reject/", board.BoardReject.as_view(), name="board-reject"),
    path(
        f"{CHANGE_REQUEST_PREFIX}board/comment/", board.BoardComment.as_view(), name="board-comment"
    ),
    path("findings/export.csv", finding_export.FindingsExport.as_view(), name="findings-file"),
    path(CHANGE_REQUEST_PREFIX, change_requests.ChangeRequestPage.as_view(), name="change-request"),
    path(
        f"{CHANGE_REQUEST_PREFIX}live/",
        change_requests.ChangeRequestLiveFragment.as_view(),
        name="live",
    ),
    path(
        f"{CHANGE_REQUEST_PREFIX}approve/",
        change_requests.ApproveChangeRequest.as_view(),
        name="approve",
    ),
    path(
        f"{CHANGE_REQUEST_PREFIX}confirm/",
        change_requests.EndorseChangeRequest.as_view(),
        name="confirm",
    ),
    path(
        f"{CHANGE_REQUEST_PREFIX}reject/",
        change_requests.RejectChangeRequest.as_view(),
        name="reject",
    ),
    path(
        f"{CHANGE_REQUEST_PREFIX}withdraw/",
        change_requests.WithdrawChangeRequest.as_view(),
        name="withdraw",
    ),
    path(
        f"{CHANGE_REQUEST_PREFIX}retry-pipeline/",
        change_requests.RetryPipelineStart.as_view(),
        name="retry-pipeline",
    ),
    path(f"{CHANGE_REQUEST_PREFIX}comment/", change_requests.AddComment.as_view(), name="comment"),
    path(
        f"{CHANGE_REQUEST_PREFIX}review/", change_requests.ReviewEmergency.as_view(), name="review"
    ),
    path(f"{CHANGE_REQUEST_PREFIX}waive/", WaiveGate.as_view(), name="waive"),
    path(f"{CHANGE_REQUEST_PREFIX}request-waiver/", RequestWaiver.as_view(), name="request-waiver"),
    path(
        "waiver-requests/<int:pk>/decline/", DeclineWaiverRequest.as_view(), name="decline-waiver"
    ),
    path(f"{CHANGE_REQUEST_PREFIX}reschedule/", Reschedule.as_view(), name="reschedule"),
    path(f"{CHANGE_REQUEST_PREFIX}stop/", StopDeploymentPage.as_view(), name="stop"),
    path(
        f"{CHANGE_REQUEST_PREFIX}override/",
        change_requests.OverrideCalendar.as_view(),
        name="override",
    ),
    path(
        f"{CHANGE_REQUEST_PREFIX}attest/",
        change_requests.ReportDeploymentResult.as_view(),
        name="attest",
    ),
]
