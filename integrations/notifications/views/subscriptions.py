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

from catalog.models import Project
from catalog.views.page import FormPage, Page, PageAction
from catalog.views.paging import slice_of
from integrations.notifications.actions.ask_for_test import ask_for_test
from integrations.notifications.actions.choose import choose
from integrations.notifications.actions.confirm import confirm_subscription
from integrations.notifications.actions.end import end_subscription
from integrations.notifications.actions.send_again import send_again
from integrations.notifications.actions.subscribe import subscribe
from integrations.notifications.channel import Channel
from integrations.notifications.ending import place_of
from integrations.notifications.forms import ChoicesForm, SubscriptionForm
from integrations.notifications.log_reader import personal_subscription
from integrations.notifications.models import Delivery, DeliveryState, Subscription
from integrations.notifications.pausing import PAUSED_MESSAGE
from integrations.notifications.registry import known_channels, known_kinds

_LATELY = 10


class MinePage(FormPage):
    """``/account/notifications/``."""

    template_name = "notifications/mine.html"

    @cached_property
    def mine(self) -> Subscription:
        """The user's personal subscription, or the default one."""
        existing = Subscription.objects.standing().filter(
            owner=self.caller, only_mine=True, channel="email"
        )
        return existing.first() or personal_subscription(self.caller)

    def form(self, data: Any = None) -> forms.Form:
        """Prefill the current preferences."""
        return ChoicesForm(data, initial={"events": self.mine.events, "pace": self.mine.pace})

    def context(self) -> dict[str, Any]:
        """List recent deliveries and the other subscriptions."""
        visible = Subscription.objects.visible_to(self.caller).standing().filter(only_mine=False)
        others = visible.select_related("owner", "project", "environment").order_by("-pk")[:100]
        recent = _begun(self.mine)[:_LATELY] if self.mine.pk else []
        return {
            "mine": self.mine,
            "deliveries": _shown(recent),
            "others": [
                (subscription, place_of(subscription), titles(subscription))
                for subscription in others
            ],
            "channels": known_channels().values(),
            "mailbox_url": settings.MAILBOX_URL,
            "mandatory": [kind.title for kind in known_kinds().values() if kind.is_mandatory],
        }

    def act(self, fields: dict[str, Any]) -> str:
        choose(events=fields["events"], pace=fields["pace"], by=self.caller)
        return "Notification preferences saved."

    def back(self) -> str:
        return reverse("notifications:mine")


class NewSubscriptionPage(FormPage):
    """``/account/notifications/new/<channel>/``."""

    template_name = "notifications/new.html"

    @cached_property
    def channel(self) -> Channel:
        """The channel in the URL."""
        channel = known_channels().get(self.kwargs["channel"])
        if channel is None:
            raise Http404
        return channel

    def form(self, data: Any = None) -> forms.Form:
        """Offer all visible projects. The action checks the permission."""
        projects = Project.objects.visible_to(self.caller).order_by("slug")
        default_events = [name for name, kind in known_kinds().items() if kind.is_usual]
        return SubscriptionForm(self.channel, projects, data, initial={"events": default_events})

    def context(self) -> dict[str, Any]:
        return {"channel": self.channel}

    def act(self, fields: dict[str, Any]) -> HttpResponse:
        """Create the subscription and open its page, where it can be tested."""
        subscription = subscribe(channel=self.channel.name, **fields, by=self.caller)
        return redirect("notifications:subscription", pk=subscription.pk)


class SubscriptionPage(Page):
    """``/account/notifications/<pk>/``: the subscription and its deliveries."""

    template_name = "notifications/subscription.html"

    @cached_property
    def subscription(self) -> Subscription:
        """The subscription in the URL."""
        visible = Subscription.objects.visible_to(self.caller)
        related = visible.select_related("owner", "project", "environment")
        subscription = related.filter(pk=self.kwargs["pk"]).first()
        if subscription is None:
            raise Http404
        return subscription

    def context(self) -> dict[str, Any]:
        """List the deliveries, newest first."""
        page = slice_of(_begun(self.subscription), self.request, descending=True)
        return {
            "subscription": self.subscription,
            "place": place_of(self.subscription),
            "titles": titles(self.subscription),
            "paused_message": PAUSED_MESSAGE,
            "shown": page,
            "deliveries": _shown(page.rows),
        }

    def back(self) -> str:
        return reverse("notifications:subscription", args=[self.subscription.pk])


class SendTest(PageAction, SubscriptionPage):
    """``/account/notifications/<pk>/test/``."""

    def act(self, fields: dict[str, Any]) -> str:
        ask_for_test(self.subscription.pk, by=self.caller)
        return "Test message queued. Reload this page to see the result."


class ConfirmSubscription(PageAction, SubscriptionPage):
    """``/account/notifications/<pk>/confirm/``."""

    def act(self, fields: dict[str, Any]) -> str:
        """Resume the subscription."""
        confirm_subscription(self.subscription.pk, by=self.caller)
        return "Subscription confirmed. Queued messages are being sent."


class EndSubscription(PageAction, SubscriptionPage):
    """``/account/notifications/<pk>/end/``."""

    def act(self, fields: dict[str, Any]) -> str:
        end_subscription(self.subscription.pk, by=self.caller)
        return "Subscription ended."


class SendAgain(PageAction, SubscriptionPage):
    """``/account/notifications/<pk>/deliveries/<delivery>/again/``."""

    def act(self, fields: dict[str, Any]) -> str:
        delivery = self.subscription.deliveries.filter(pk=self.kwargs["delivery"]).first()
        if delivery is None:
            raise Http404
        send_again(delivery.pk, by=self.caller)
        return "Message queued for resending with its original ID."


def titles(subscription: Subscription) -> list[str]:
    """Return the labels of the subscribed notification types."""
    kinds = known_kinds()
    return [kinds[name].title for name in subscription.events if name in kinds]


def _begun(subscription: Subscription) -> QuerySet[Delivery]:
    """Return deliveries that are due or attempted. Scheduled ones may never be sent."""
    scheduled = Q(state=DeliveryState.WAITING, due_at__gt=timezone.now(), tries=0)
    return subscription.deliveries.exclude(scheduled).order_by("-pk")


def _shown(deliveries: Any) -> list[tuple[Delivery, str]]:
    kinds = known_kinds()
    return [
        (delivery, kinds[delivery.kind].title if delivery.kind in kinds else "Test message")
        for delivery in deliveries
    ]
