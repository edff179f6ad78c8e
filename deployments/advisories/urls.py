"""Routes for the advisory feeds: pages in the ``deployments`` namespace, and the API."""

from django.urls import path

from deployments.advisories import api, views

urlpatterns = [
    path("advisory-feeds/", views.FeedsPage.as_view(), name="advisory-feeds"),
    path("advisory-feeds/save/", views.SaveFeeds.as_view(), name="advisory-feeds-save"),
    path("advisory-feeds/sync/", views.SyncFeeds.as_view(), name="advisory-feeds-sync"),
]
api_urlpatterns = [
    path("advisory-feeds/", api.AdvisoryFeedViewSet.as_route("read", "set")),
    path("advisory-feeds/sync/", api.AdvisoryFeedViewSet.as_route("sync")),
]
