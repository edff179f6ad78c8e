"""API routes for notifications, under /api/v1/."""

from django.urls import URLPattern, URLResolver, path

from integrations.notifications.api.views import DeliveryViewSet, SubscriptionViewSet

urlpatterns: list[URLPattern | URLResolver] = [
    path("subscriptions/", SubscriptionViewSet.as_route("list", "create")),
    path("subscriptions/<int:pk>/", SubscriptionViewSet.as_route("read", "change", "end")),
    path("subscriptions/<int:pk>/test/", SubscriptionViewSet.as_route("test")),
    path("subscriptions/<int:pk>/confirm/", SubscriptionViewSet.as_route("confirm")),
    path("deliveries/", DeliveryViewSet.as_route("list")),
    path("deliveries/<int:pk>/send-again/", DeliveryViewSet.as_route("send_again")),
]
