"""Page routes of the assurance app."""

from django.urls import URLPattern, URLResolver, path, register_converter

from assurance.access import pages as access
from assurance.change_report.pages import ChangeReportExport, ChangeReportPage
from assurance.controls import pages as controls
from assurance.converters import ExportFormatConverter, StreamConverter
from assurance.destinations import pages as streaming
from assurance.dora_metrics.exports import DeploymentsCsvExport, MetricsCsvExport
from assurance.dora_metrics.pages import DeploymentListPage, DoraMetricsPage
from assurance.exports import page as export_page
from assurance.integrity import pages as health
from assurance.log import pages as views
from assurance.log import saved_view_pages
from assurance.packs import pages
from assurance.point_in_time import pages as moment

register_converter(StreamConverter, "stream")
register_converter(ExportFormatConverter, "table_kind")

app_name = "audit"

ACCESS_PATH = "projects/<slug:slug>/access/"
ACCESS_REVIEW_PATH = "access-reviews/<int:pk>/"

access_patterns: list[URLPattern | URLResolver] = [
    path("access-reviews/", access.AccessReviewsPage.as_view(), name="access-reviews"),
    path(ACCESS_REVIEW_PATH, access.AccessReviewPage.as_view(), name="access-review"),
    path(
        f"{ACCESS_REVIEW_PATH}decide/", access.RecordAccessDecisions.as_view(), name="decide-access"
    ),
    path(
        f"{ACCESS_REVIEW_PATH}sign/", access.SignAccessReview.as_view(), name="sign-access-review"
    ),
    path(
        f"{ACCESS_REVIEW_PATH}export.<table_kind:kind>",
        access.AccessReviewCsvExport.as_view(),
        name="export-review",
    ),
    path(ACCESS_PATH, access.AccessPage.as_view(), name="access"),
    path(f"{ACCESS_PATH}open/", access.OpenAccessReview.as_view(), name="open-access-review"),
    path(
        f"{ACCESS_PATH}export.<table_kind:kind>",
        access.ProjectAccessCsvExport.as_view(),
        name="export-access",
    ),
]

urlpatterns: list[URLPattern | URLResolver] = [
    *access_patterns,
    path(
        "projects/<slug:slug>/environments/<slug:name>/at/",
        moment.PointInTimePage.as_view(),
        name="moment",
    ),
    path("audit/change-report/", ChangeReportPage.as_view(), name="change-report"),
    path(
        "audit/change-report/export.csv", ChangeReportExport.as_view(), name="change-report-export"
    ),
    path("audit/at/", moment.PointInTimeSelectPage.as_view(), name="moments"),
    path("delivery/", DoraMetricsPage.as_view(), name="delivery"),
    path("delivery/export.csv", MetricsCsvExport.as_view(), name="delivery-export"),
    path("delivery/deployments/", DeploymentListPage.as_view(), name="delivery-deployments"),
    path(
        "delivery/deployments/export.csv",
        DeploymentsCsvExport.as_view(),
        name="delivery-deployments-export",
    ),
    path("audit/", views.event_list, name="events"),
    path("audit/health/", health.log_integrity, name="health"),
    path("audit/health/verify/", health.start_verification, name="verify"),
    path("audit/health/verifying/", health.verification_progress, name="verifying"),
    path("audit/destinations/", streaming.destination_list, name="destinations"),
    path(
        "audit/destinations/new/<str:kind>/", streaming.destination_create, name="destination-new"
    ),
    path("audit/destinations/<int:pk>/", streaming.destination_detail, name="destination"),
    path(
        "audit/destinations/<int:pk>/live/", streaming.destination_status, name="destination-live"
    ),
    path(
        "audit/destinations/<int:pk>/change/", streaming.destination_edit, name="destination-change"
    ),
    path(
        "audit/destinations/<int:pk>/pause/", streaming.destination_pause, name="destination-pause"
    ),
    path(
        "audit/destinations/<int:pk>/resume/",
        streaming.destination_resume,
        name="destination-resume",
    ),
    path(
        "audit/destinations/<int:pk>/replay/",
        streaming.destination_replay,
        name="destination-replay",
    ),
    path("audit/destinations/<int:pk>/test/", streaming.destination_test, name="destination-test"),
    path(
        "audit/destinations/<int:pk>/again/", streaming.dead_letters_retry, name="destination-again"
    ),
    path(
        "audit/destinations/<int:pk>/dismiss/",
        streaming.dead_letters_dismiss,
        name="destination-dismiss",
    ),
    path(
        "audit/destinations/<int:pk>/remove/",
        streaming.destination_remove,
        name="destination-remove",
    ),
    path("audit/events/<int:pk>/", views.event_detail, name="event"),
    path("audit/events/<int:pk>/entry/", views.download_entry, name="entry"),
    path("audit/events/<int:pk>/proof/", views.download_proof, name="proof"),
    path("audit/export/", export_page.export, name="export"),
    path("audit/views/", saved_view_pages.saved_views, name="views"),
    path("audit/views/<int:pk>/", saved_view_pages.saved_view, name="view"),
    path("audit/compliance/", controls.compliance_overview, name="compliance"),
    path("audit/compliance/<slug:framework>/<str:name>/", controls.control_detail, name="control"),
    path("audit/packs/", pages.pack_list, name="packs"),
    path("audit/packs/<int:pk>/", pages.pack_detail, name="pack"),
    path("audit/packs/<int:pk>/live/", pages.pack_status, name="pack-live"),
    path("audit/packs/<int:pk>/file/", pages.pack_download, name="pack-file"),
    path("audit/streams/<stream:name>/", views.stream_detail, name="stream"),
]
