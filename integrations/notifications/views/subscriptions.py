"""What one hears of, who else is told, and what was sent."""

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
        """What the caller hears, chosen or not."""
        own = Subscription.objects.standing().filter(
            owner=self.caller, only_mine=True, channel="email"
        )
        return own.first() or personal_subscription(self.caller)

    def form(self, data: Any = None) -> forms.Form:
        """Begin with what holds now."""
        return ChoicesForm(data, initial={"events": self.mine.events, "pace": self.mine.pace})

    def context(self) -> dict[str, Any]:
        """List what left lately, and who else is told."""
        visible = Subscription.objects.visible_to(self.caller).standing().filter(only_mine=False)
        others = visible.select_related("owner", "project", "environment").order_by("-pk")[:100]
        lately = _begun(self.mine)[:_LATELY] if self.mine.pk else []
        return {
            "mine": self.mine,
            "deliveries": _shown(lately),
            "others": [(each, place_of(each), titles(each)) for each in others],
            "channels": known_channels().values(),
            "mailbox_url": settings.MAILBOX_URL,
            "mandatory": [kind.title for kind in known_kinds().values() if kind.is_mandatory],
        }

    def act(self, fields: dict[str, Any]) -> str:
        """Keep it."""
        choose(events=fields["events"], pace=fields["pace"], by=self.caller)
        return "You are told of what you chose."

    def back(self) -> str:
        """Return this page."""
        return reverse("notifications:mine")


class NewSubscriptionPage(FormPage):
    """``/account/notifications/new/<channel>/``."""

    template_name = "notifications/new.html"

    @cached_property
    def channel(self) -> Channel:
        """The one that the address names."""
        found = known_channels().get(self.kwargs["channel"])
        if found is None:
            raise Http404
        return found

    def form(self, data: Any = None) -> forms.Form:
        """Offer the projects that one may see; which ones others may be told of, the action says."""
        projects = Project.objects.visible_to(self.caller).order_by("slug")
        usual = [name for name, kind in known_kinds().items() if kind.is_usual]
        return SubscriptionForm(self.channel, projects, data, initial={"events": usual})

    def context(self) -> dict[str, Any]:
        """Say how to get what it needs."""
        return {"channel": self.channel}

    def act(self, fields: dict[str, Any]) -> HttpResponse:
        """Set it up and go there, where the test button is."""
        made = subscribe(channel=self.channel.name, **fields, by=self.caller)
        return redirect("notifications:subscription", pk=made.pk)


class SubscriptionPage(Page):
    """``/account/notifications/<pk>/``: what was sent there, and what came of it."""

    template_name = "notifications/subscription.html"

    @cached_property
    def subscription(self) -> Subscription:
        """The one that the address names."""
        visible = Subscription.objects.visible_to(self.caller)
        related = visible.select_related("owner", "project", "environment")
        found = related.filter(pk=self.kwargs["pk"]).first()
        if found is None:
            raise Http404
        return found

    def context(self) -> dict[str, Any]:
        """List its deliveries, newest first."""
        shown = slice_of(_begun(self.subscription), self.request, descending=True)
        return {
            "subscription": self.subscription,
            "place": place_of(self.subscription),
            "titles": titles(self.subscription),
            "paused_message": PAUSED_MESSAGE,
            "shown": shown,
            "deliveries": _shown(shown.rows),
        }

    def back(self) -> str:
        """Return this page."""
        return reverse("notifications:subscription", args=[self.subscription.pk])


class SendTest(PageAction, SubscriptionPage):
    """``/account/notifications/<pk>/test/``."""

    def act(self, fields: dict[str, Any]) -> str:
        """Ask for it."""
        ask_for_test(self.subscription.pk, by=self.caller)
        return "A test message leaves in a moment. Load this page again to see what came of it."


class ConfirmSubscription(PageAction, SubscriptionPage):
    """``/account/notifications/<pk>/confirm/``."""

    def act(self, fields: dict[str, Any]) -> str:
        """Resume the subscription."""
        confirm_subscription(self.subscription.pk, by=self.caller)
        return "Subscription confirmed. Queued messages are being sent."


class EndSubscription(PageAction, SubscriptionPage):
    """``/account/notifications/<pk>/end/``."""

    def act(self, fields: dict[str, Any]) -> str:
        """End it."""
        end_subscription(self.subscription.pk, by=self.caller)
        return "Nothing is sent there any more."


class SendAgain(PageAction, SubscriptionPage):
    """``/account/notifications/<pk>/deliveries/<delivery>/again/``."""

    def act(self, fields: dict[str, Any]) -> str:
        """Send it once more."""
        found = self.subscription.deliveries.filter(pk=self.kwargs["delivery"]).first()
        if found is None:
            raise Http404
        send_again(found.pk, by=self.caller)
        return "It leaves again in a moment, under the id that it had."


def titles(subscription: Subscription) -> list[str]:
    """Return what it tells of, as people read it."""
    kinds = known_kinds()
    return [kinds[name].title for name in subscription.events if name in kinds]


def _begun(subscription: Subscription) -> QuerySet[Delivery]:
    """Return what left or should have; not what is kept for a later day, and may never be needed."""
    later = Q(state=DeliveryState.WAITING, due_at__gt=timezone.now(), tries=0)
    return subscription.deliveries.exclude(later).order_by("-pk")


def _shown(deliveries: Any) -> list[tuple[Delivery, str]]:
    kinds = known_kinds()
    return [
        (each, kinds[each.kind].title if each.kind in kinds else "A test") for each in deliveries
    ]
