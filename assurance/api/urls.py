"""API routes under /api/v1/."""

from django.urls import URLPattern, URLResolver, path

from assurance.api.access import AccessReviewViewSet, AccessView
from assurance.api.change_report import ChangeReportCsvView, ChangeReportView
from assurance.api.controls import ControlsView, ControlView
from assurance.api.destinations.actions import (
    DestinationPauseView,
    DestinationReplayView,
    DestinationResumeView,
    DestinationTestView,
)
from assurance.api.destinations.crud import DestinationsView, DestinationView
from assurance.api.destinations.dead_letters import (
    DeadLettersView,
    DismissDeadLettersView,
    RetryDeadLettersView,
)
from assurance.api.dora_metrics import DoraMetricsView
from assurance.api.events import EventsView, EventView
from assurance.api.packs import PackFileView, PacksView, PackView
from assurance.api.point_in_time import PointInTimeView
from assurance.api.saved_views import SavedViewsView, SavedViewView
from assurance.api.transparency_log import CheckpointView, ConsistencyView, ProofView, TileView

urlpatterns: list[URLPattern | URLResolver] = [
    path("delivery/", DoraMetricsView.as_view()),
    path("audit/destinations/", DestinationsView.as_view()),
    path("audit/destinations/<int:pk>/", DestinationView.as_view()),
    path("audit/destinations/<int:pk>/pause/", DestinationPauseView.as_view()),
    path("audit/destinations/<int:pk>/resume/", DestinationResumeView.as_view()),
    path("audit/destinations/<int:pk>/replay/", DestinationReplayView.as_view()),
    path("audit/destinations/<int:pk>/test/", DestinationTestView.as_view()),
    path("audit/destinations/<int:pk>/dead-letters/", DeadLettersView.as_view()),
    path("audit/destinations/<int:pk>/dead-letters/dismiss/", DismissDeadLettersView.as_view()),
    path("audit/destinations/<int:pk>/dead-letters/send-again/", RetryDeadLettersView.as_view()),
    path("audit/events/", EventsView.as_view()),
    path("audit/events/<int:pk>/", EventView.as_view()),
    # Transparency log specifications use URLs without a trailing slash.
    path("audit/events/<uuid:uid>/proof", ProofView.as_view()),
    path("audit/log/checkpoint", CheckpointView.as_view()),
    path("audit/log/consistency", ConsistencyView.as_view()),
    path("audit/log/tile/<path:tile>", TileView.as_view()),
    path("audit/change-report/", ChangeReportView.as_view()),
    path("audit/change-report/csv/", ChangeReportCsvView.as_view()),
    path("audit/controls/", ControlsView.as_view()),
    path("audit/controls/<slug:framework>/<str:name>/", ControlView.as_view()),
    path("audit/views/", SavedViewsView.as_view()),
    path("audit/views/<int:pk>/", SavedViewView.as_view()),
    path("audit/packs/", PacksView.as_view()),
    path("audit/packs/<int:pk>/", PackView.as_view()),
    path("audit/packs/<int:pk>/file/", PackFileView.as_view()),
    path("projects/<slug:slug>/access/", AccessView.as_view()),
    path("projects/<slug:slug>/access-reviews/", AccessReviewViewSet.as_route("list", "open")),
    path("projects/<slug:slug>/environments/<slug:name>/at/", PointInTimeView.as_view()),
    path("access-reviews/<int:pk>/", AccessReviewViewSet.as_route("read")),
    path("access-reviews/<int:pk>/decide/", AccessReviewViewSet.as_route("decide")),
    path("access-reviews/<int:pk>/sign/", AccessReviewViewSet.as_route("sign")),
    path("access-reviews/<int:pk>/csv/", AccessReviewViewSet.as_route("csv")),
]
