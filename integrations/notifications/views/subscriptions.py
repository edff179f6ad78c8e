"""Pages for notification preferences, subscriptions and deliveries."""

from typing import Any

from django import forms
from django.conf import settings
from django.db.models import Q, QuerySet
from django.http import Http404, HttpResponse
from django.shortcuts import redirect
from django.urls import reverse
from django.utils import timezone
from django.utils.functional import cached_property

from catalog.actions.update_user import update_user
from catalog.errors import InvalidInput
from catalog.models import Project, User
from catalog.secrets.form_page import CredentialFormPage
from catalog.views.page import FormPage, Page, PageAction
from catalog.views.pagination import paginate
from common.mail.mailbox import goes_to_mailbox
from integrations.notifications.actions.confirm_subscription import confirm_subscription
from integrations.notifications.actions.end_subscription import end_subscription
from integrations.notifications.actions.queue_test_message import queue_test_message
from integrations.notifications.actions.resend_delivery import resend_delivery
from integrations.notifications.actions.set_preferences import set_notification_preferences
from integrations.notifications.actions.subscribe import subscribe
from integrations.notifications.channel import Channel
from integrations.notifications.forms import PreferencesForm, SubscriptionForm
from integrations.notifications.lifecycle import describe_destination
from integrations.notifications.log_reader import build_personal_subscription
from integrations.notifications.models import Delivery, DeliveryState, Subscription
from integrations.notifications.pausing import PAUSED_MESSAGE
from integrations.notifications.registry import get_channels, get_notification_types

_MAX_RECENT_DELIVERIES = 10


def _get_list_crumb() -> tuple[str, str]:
    return "Chat and tickets", reverse("notifications:list")


class PreferencesPage(FormPage):
    """``/account/notifications/``."""

    template_name = "integrations/notifications/preferences.html"

    @cached_property
    def personal_subscription(self) -> Subscription:
        """The user's personal subscription, or the default one."""
        existing = Subscription.objects.active().filter(
            owner=self.caller, only_mine=True, channel="email"
        )
        return existing.first() or build_personal_subscription(self.caller)

    def get_form(self, data: Any = None) -> forms.Form:
        return PreferencesForm(
            data,
            initial={
                "events": self.personal_subscription.events,
                "pace": self.personal_subscription.pace,
            },
        )

    def get_context(self) -> dict[str, Any]:
        """List recent deliveries."""
        recent = (
            _get_visible_deliveries(self.personal_subscription)[:_MAX_RECENT_DELIVERIES]
            if self.personal_subscription.pk
            else []
        )
        return {
            "mine": self.personal_subscription,
            "deliveries": _with_titles(recent),
            "mailbox_url": settings.MAILBOX_URL if goes_to_mailbox(self.caller.email) else "",
            "mandatory": [
                kind.title for kind in get_notification_types().values() if kind.is_mandatory
            ],
        }

    def perform_action(self, fields: dict[str, Any]) -> str:
        set_notification_preferences(events=fields["events"], pace=fields["pace"], by=self.caller)
        _save_browser_time_zone(self.caller)
        return "Notification preferences saved."

    def get_success_url(self) -> str:
        return reverse("notifications:mine")


class SubscriptionListPage(Page):
    """``/subscriptions/``."""

    template_name = "integrations/notifications/subscriptions.html"

    def get_context(self) -> dict[str, Any]:
        """List the subscriptions other than personal email."""
        visible = Subscription.objects.visible_to(self.caller).active().filter(only_mine=False)
        rows = visible.select_related("owner", "project", "environment").order_by("-pk")[:100]
        return {
            "rows": [(row, describe_destination(row), get_event_titles(row)) for row in rows],
            "channels": get_channels().values(),
        }


class NewSubscriptionPage(CredentialFormPage):
    """``/account/notifications/new/<channel>/``."""

    template_name = "integrations/notifications/subscription_form.html"

    @cached_property
    def channel(self) -> Channel:
        channel = get_channels().get(self.kwargs["channel"])
        if channel is None:
            raise Http404
        return channel

    def get_form(self, data: Any = None) -> forms.Form:
        """Offer all visible projects. The action checks the permission."""
        projects = Project.objects.visible_to(self.caller).order_by("slug")
        default_events = [
            name for name, kind in get_notification_types().items() if not kind.variant_of
        ]
        return SubscriptionForm(self.channel, projects, data, initial={"events": default_events})

    def get_context(self) -> dict[str, Any]:
        return {"channel": self.channel, "crumbs": [_get_list_crumb()]}

    def get_secret_project(self, fields: dict[str, Any]) -> Project:
        if not isinstance(project := fields["project"], Project):
            raise InvalidInput.for_field(
                "project",
                "Select the project that stores the secret. A subscription for all projects needs a "
                "secret file.",
            )
        return project

    def perform_action(self, fields: dict[str, Any]) -> HttpResponse:
        """Create the subscription and open its page, where it can be tested."""
        subscription = subscribe(channel=self.channel.name, **fields, by=self.caller)
        _save_browser_time_zone(self.caller)
        return redirect("notifications:subscription", pk=subscription.pk)


class SubscriptionPage(Page):
    """``/account/notifications/<pk>/``: the subscription and its deliveries."""

    template_name = "integrations/notifications/subscription.html"

    @cached_property
    def subscription(self) -> Subscription:
        visible = Subscription.objects.visible_to(self.caller)
        related = visible.select_related("owner", "project", "environment")
        subscription = related.filter(pk=self.kwargs["pk"]).first()
        if subscription is None:
            raise Http404
        return subscription

    def get_context(self) -> dict[str, Any]:
        """List the deliveries, newest first."""
        page = paginate(_get_visible_deliveries(self.subscription), self.request, descending=True)
        personal = ("Notifications", reverse("notifications:mine"))
        parent = personal if self.subscription.only_mine else _get_list_crumb()
        return {
            "crumbs": [parent],
            "settings_entry_url": parent[1],
            "subscription": self.subscription,
            "place": describe_destination(self.subscription),
            "titles": get_event_titles(self.subscription),
            "paused_message": PAUSED_MESSAGE,
            "shown": page,
            "deliveries": _with_titles(page.rows),
        }

    def get_success_url(self) -> str:
        return reverse("notifications:subscription", args=[self.subscription.pk])


class SendTestAction(PageAction, SubscriptionPage):
    """``/account/notifications/<pk>/test/``."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        queue_test_message(self.subscription.pk, by=self.caller)
        return "Test message queued. Reload this page to see the result."


class ConfirmSubscriptionAction(PageAction, SubscriptionPage):
    """``/account/notifications/<pk>/confirm/``."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        confirm_subscription(self.subscription.pk, by=self.caller)
        return "Subscription resumed. Queued messages are being sent."


class EndSubscriptionAction(PageAction, SubscriptionPage):
    """``/account/notifications/<pk>/end/``."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        end_subscription(self.subscription.pk, by=self.caller)
        return "Subscription ended."


class ResendDeliveryAction(PageAction, SubscriptionPage):
    """``/account/notifications/<pk>/deliveries/<delivery>/again/``."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        delivery = self.subscription.deliveries.filter(pk=self.kwargs["delivery"]).first()
        if delivery is None:
            raise Http404
        resend_delivery(delivery.pk, by=self.caller)
        return "Message queued for resending with its original ID."


def get_event_titles(subscription: Subscription) -> list[str]:
    """Return the labels of the subscribed notification types."""
    kinds = get_notification_types()
    return [kinds[name].title for name in subscription.events if name in kinds]


def _get_visible_deliveries(subscription: Subscription) -> QuerySet[Delivery]:
    """Return deliveries that are due or attempted. Scheduled ones may never be sent."""
    scheduled = Q(state=DeliveryState.WAITING, due_at__gt=timezone.now(), tries=0)
    return subscription.deliveries.exclude(scheduled).order_by("-pk")


def _with_titles(deliveries: Any) -> list[tuple[Delivery, str]]:
    kinds = get_notification_types()
    return [
        (delivery, kinds[delivery.kind].title if delivery.kind in kinds else "Test message")
        for delivery in deliveries
    ]


def _save_browser_time_zone(user: User) -> None:
    """Store the time zone of the user's pages if the profile has none, because digests need it."""
    zone = timezone.get_current_timezone_name()
    if not user.time_zone and zone != "UTC":
        update_user(user, time_zone=zone, by=user)
