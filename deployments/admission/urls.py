"""Routes for admission enforcement: pages in the ``deployments`` namespace, and the API."""

from django.urls import path

from deployments.admission import api, views

_PATH = "projects/<slug:slug>/environments/<slug:name>/enforcement/"
_REVIEW_PATH = f"{_PATH}review/"

urlpatterns = [
    path(_PATH, views.EnforcementPage.as_view(), name="enforcement"),
    path(f"{_PATH}manifests/", views.ManifestsDownload.as_view(), name="admission-manifests"),
    path(_REVIEW_PATH, views.ReviewBreakGlass.as_view(), name="review-break-glass"),
]
api_urlpatterns = [
    path(_PATH, api.EnforcementViewSet.as_route("read", "set")),
    path(f"{_PATH}manifests/", api.EnforcementViewSet.as_route("manifests")),
    path(_REVIEW_PATH, api.EnforcementViewSet.as_route("review_break_glass")),
]
