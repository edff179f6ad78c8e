"""URLs of pages that span apps: inbox, search, project overview, change requests and health."""

from django.urls import URLPattern, URLResolver, path, register_converter

from portal import health
from portal.help.views import HelpPage
from portal.views import (
    after_restore,
    bars,
    change_requests,
    changes,
    checks,
    inbox,
    project,
    search,
    set_up,
    system,
)
from releases.views.converters import ChangeRequestConverter
from releases.views.waivers import WaiveGate

register_converter(ChangeRequestConverter, "change_request")

app_name = "portal"

REQUEST = "change-requests/<change_request:number>/"

urlpatterns: list[URLPattern | URLResolver] = [
    path("livez", health.alive, name="livez"),
    path("readyz", health.ready, name="readyz"),
    path("metrics", system.metrics, name="metrics"),
    path("", inbox.InboxPage.as_view(), name="inbox"),
    path("after-restore/", after_restore.AfterRestorePage.as_view(), name="after-restore"),
    path(
        "after-restore/confirm/", after_restore.ConfirmWhatRuns.as_view(), name="confirm-what-runs"
    ),
    path("bars/", bars.BarsPage.as_view(), name="bars"),
    path("bars/<int:pk>/", bars.BarPage.as_view(), name="bar"),
    path("bars/<int:pk>/lift/", bars.LiftBar.as_view(), name="lift-bar"),
    path("inbox/", inbox.LiveInbox.as_view(), name="live-inbox"),
    path("system/", system.SystemPage.as_view(), name="system"),
    path("help/", HelpPage.as_view(), name="help"),
    path("help/<path:name>/", HelpPage.as_view(), name="help-page"),
    path("search/", search.SearchPage.as_view(), name="search"),
    path("projects/<slug:slug>/", project.OverviewPage.as_view(), name="project"),
    path("projects/<slug:slug>/set-up/", set_up.SetUpPage.as_view(), name="set-up"),
    path("projects/<slug:slug>/set-up/<slug:step>/", set_up.DoStep.as_view(), name="set-up-step"),
    path("projects/<slug:slug>/check/", checks.CheckPage.as_view(), name="check"),
    path("change-requests/", changes.ChangesPage.as_view(), name="changes"),
    path("change-requests/export.csv", changes.ChangesFile.as_view(), name="changes-file"),
    path(REQUEST, change_requests.ChangeRequestPage.as_view(), name="change-request"),
    path(f"{REQUEST}live/", change_requests.LiveChangeRequest.as_view(), name="live"),
    path(f"{REQUEST}approve/", change_requests.Approve.as_view(), name="approve"),
    path(f"{REQUEST}reject/", change_requests.Reject.as_view(), name="reject"),
    path(f"{REQUEST}withdraw/", change_requests.Withdraw.as_view(), name="withdraw"),
    path(f"{REQUEST}comment/", change_requests.Talk.as_view(), name="comment"),
    path(f"{REQUEST}review/", change_requests.ReviewEmergency.as_view(), name="review"),
    path(f"{REQUEST}waive/", WaiveGate.as_view(), name="waive"),
    path(f"{REQUEST}override/", change_requests.OverrideCalendar.as_view(), name="override"),
    path(f"{REQUEST}attest/", change_requests.Attest.as_view(), name="attest"),
]
