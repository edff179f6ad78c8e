"""Page routes of the assurance app."""

from django.urls import URLPattern, URLResolver, path, register_converter

from assurance import health
from assurance.access import pages as access
from assurance.controls import pages as controls
from assurance.converters import StreamConverter, TableKindConverter
from assurance.delivery.pages import DeliveryPage
from assurance.destinations import pages as streaming
from assurance.exports import page as export_page
from assurance.log import pages as views
from assurance.moment import pages as moment
from assurance.packs import pages
from assurance.saved_views import pages as saved_pages

register_converter(StreamConverter, "stream")
register_converter(TableKindConverter, "table_kind")

app_name = "audit"

ACCESS = "projects/<slug:slug>/access/"
REVIEW = "access-reviews/<int:pk>/"

of_access: list[URLPattern | URLResolver] = [
    path("access-reviews/", access.ReviewsPage.as_view(), name="access-reviews"),
    path(REVIEW, access.ReviewPage.as_view(), name="access-review"),
    path(f"{REVIEW}decide/", access.DecideAccess.as_view(), name="decide-access"),
    path(f"{REVIEW}sign/", access.SignReview.as_view(), name="sign-access-review"),
    path(f"{REVIEW}export.<table_kind:kind>", access.ReviewExport.as_view(), name="export-review"),
    path(ACCESS, access.AccessPage.as_view(), name="access"),
    path(f"{ACCESS}open/", access.OpenReview.as_view(), name="open-access-review"),
    path(f"{ACCESS}export.<table_kind:kind>", access.AccessExport.as_view(), name="export-access"),
]

urlpatterns: list[URLPattern | URLResolver] = [
    *of_access,
    path(
        "projects/<slug:slug>/environments/<slug:name>/at/",
        moment.MomentPage.as_view(),
        name="moment",
    ),
    path("audit/at/", moment.MomentsPage.as_view(), name="moments"),
    path("delivery/", DeliveryPage.as_view(), name="delivery"),
    path("audit/", views.events, name="events"),
    path("audit/health/", health.health, name="health"),
    path("audit/health/verify/", health.verify, name="verify"),
    path("audit/health/verifying/", health.verifying, name="verifying"),
    path("audit/destinations/", streaming.destinations, name="destinations"),
    path("audit/destinations/new/<str:kind>/", streaming.new, name="destination-new"),
    path("audit/destinations/<int:pk>/", streaming.destination, name="destination"),
    path("audit/destinations/<int:pk>/live/", streaming.live, name="destination-live"),
    path("audit/destinations/<int:pk>/change/", streaming.change, name="destination-change"),
    path("audit/destinations/<int:pk>/pause/", streaming.pause, name="destination-pause"),
    path("audit/destinations/<int:pk>/resume/", streaming.resume, name="destination-resume"),
    path("audit/destinations/<int:pk>/replay/", streaming.replay, name="destination-replay"),
    path("audit/destinations/<int:pk>/test/", streaming.test, name="destination-test"),
    path("audit/destinations/<int:pk>/again/", streaming.again, name="destination-again"),
    path("audit/destinations/<int:pk>/dismiss/", streaming.dismiss, name="destination-dismiss"),
    path("audit/destinations/<int:pk>/remove/", streaming.remove, name="destination-remove"),
    path("audit/events/<int:pk>/", views.event, name="event"),
    path("audit/events/<int:pk>/entry/", views.entry, name="entry"),
    path("audit/events/<int:pk>/proof/", views.proof, name="proof"),
    path("audit/export/", export_page.export, name="export"),
    path("audit/views/", saved_pages.saved_views, name="views"),
    path("audit/views/<int:pk>/", saved_pages.saved_view, name="view"),
    path("audit/compliance/", controls.compliance, name="compliance"),
    path("audit/compliance/<slug:framework>/<str:name>/", controls.control, name="control"),
    path("audit/packs/", pages.packs, name="packs"),
    path("audit/packs/<int:pk>/", pages.pack, name="pack"),
    path("audit/packs/<int:pk>/live/", pages.live, name="pack-live"),
    path("audit/packs/<int:pk>/file/", pages.file, name="pack-file"),
    path("audit/streams/<stream:name>/", views.stream, name="stream"),
]
