"""Page routes for notifications."""

from django.urls import URLPattern, URLResolver, path

from integrations.notifications.views import subscriptions as views

app_name = "notifications"

MINE = "account/notifications/"
ONE = f"{MINE}<int:pk>/"

urlpatterns: list[URLPattern | URLResolver] = [
    path(MINE, views.MinePage.as_view(), name="mine"),
    path(f"{MINE}new/<slug:channel>/", views.NewSubscriptionPage.as_view(), name="new"),
    path(ONE, views.SubscriptionPage.as_view(), name="subscription"),
    path(f"{ONE}test/", views.SendTest.as_view(), name="test"),
    path(f"{ONE}confirm/", views.ConfirmSubscription.as_view(), name="confirm"),
    path(f"{ONE}end/", views.EndSubscription.as_view(), name="end"),
    path(f"{ONE}deliveries/<int:delivery>/again/", views.SendAgain.as_view(), name="again"),
]
