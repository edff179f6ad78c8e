"""API routes for notifications, under /api/v1/."""

from django.urls import URLPattern, URLResolver, path

from integrations.notifications.api.views import (
    ConfirmSubscriptionView,
    DeliveriesView,
    ResendDeliveryView,
    SubscriptionsView,
    SubscriptionView,
    TestSubscriptionView,
)

urlpatterns: list[URLPattern | URLResolver] = [
    path("subscriptions/", SubscriptionsView.as_view()),
    path("subscriptions/<int:pk>/", SubscriptionView.as_view()),
    path("subscriptions/<int:pk>/test/", TestSubscriptionView.as_view()),
    path("subscriptions/<int:pk>/confirm/", ConfirmSubscriptionView.as_view()),
    path("deliveries/", DeliveriesView.as_view()),
    path("deliveries/<int:pk>/send-again/", ResendDeliveryView.as_view()),
]
