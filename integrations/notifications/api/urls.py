"""API routes for notifications, under /api/v1/."""

from django.urls import URLPattern, URLResolver, path

from integrations.notifications.api.views import (
    ConfirmView,
    DeliveriesView,
    SendAgainView,
    SubscriptionsView,
    SubscriptionView,
    TestView,
)

urlpatterns: list[URLPattern | URLResolver] = [
    path("subscriptions/", SubscriptionsView.as_view()),
    path("subscriptions/<int:pk>/", SubscriptionView.as_view()),
    path("subscriptions/<int:pk>/test/", TestView.as_view()),
    path("subscriptions/<int:pk>/confirm/", ConfirmView.as_view()),
    path("deliveries/", DeliveriesView.as_view()),
    path("deliveries/<int:pk>/send-again/", SendAgainView.as_view()),
]
