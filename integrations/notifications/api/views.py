"""``subscriptions/`` and ``deliveries/``."""

from typing import Any

from django_filters import rest_framework as filters
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.describe import call
from catalog.api.endpoint import Endpoint, one
from catalog.errors import InvalidInput
from catalog.models import TokenScope as Scope
from integrations.notifications.actions.ask_for_test import ask_for_test
from integrations.notifications.actions.change import change_subscription
from integrations.notifications.actions.confirm import confirm_subscription
from integrations.notifications.actions.end import end_subscription
from integrations.notifications.actions.send_again import send_again
from integrations.notifications.actions.subscribe import subscribe
from integrations.notifications.api.shapes import (
    DeliverySerializer,
    NewSubscriptionSerializer,
    SubscriptionChangesSerializer,
    SubscriptionSerializer,
)
from integrations.notifications.models import Delivery, DeliveryState, Subscription


class SubscriptionFilter(filters.FilterSet):
    """Which subscriptions."""

    project = filters.CharFilter(field_name="project__slug")

    class Meta:
        model = Subscription
        fields = ["channel"]


class DeliveryFilter(filters.FilterSet):
    """Which deliveries."""

    state = filters.ChoiceFilter(choices=DeliveryState.choices)

    class Meta:
        model = Delivery
        fields = ["subscription", "state"]


class SubscriptionsView(Endpoint):
    """``subscriptions/``."""

    queryset = Subscription.objects.none()
    filterset_class = SubscriptionFilter
    required_scope = Scope.ADMIN

    @call(
        "notifications",
        "List the subscriptions",
        name="subscriptions_list",
        answer=SubscriptionSerializer(many=True),
    )
    def get(self, request: Request) -> Response:
        """Yours, and those of the projects that you manage; ended ones too."""
        visible = Subscription.objects.visible_to(self.caller)
        found = visible.select_related("owner", "project", "environment")
        return self.listed(found, SubscriptionSerializer)

    @call(
        "notifications",
        "Have somebody told",
        name="subscriptions_create",
        body=NewSubscriptionSerializer,
        answer=SubscriptionSerializer,
        status=201,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request) -> Response:
        """E-mail to yourself needs no right; everything else needs ``manage_project`` there."""
        fields = self.body(NewSubscriptionSerializer)
        slug, name = fields.pop("project", None), fields.pop("environment", None)
        if name and not slug:
            raise InvalidInput.of("environment", "Name its project as well.")
        project = self.project(slug) if slug else None
        environment = self.environment(slug, name) if slug and name else None
        made = subscribe(**fields, project=project, environment=environment, by=self.caller)
        return Response(SubscriptionSerializer(made).data, status=201)


class SubscriptionView(Endpoint):
    """``subscriptions/{id}/``."""

    required_scope = Scope.ADMIN

    @call(
        "notifications",
        "Read a subscription",
        name="subscriptions_read",
        answer=SubscriptionSerializer,
    )
    def get(self, request: Request, pk: int) -> Response:
        """With its last trouble."""
        visible = Subscription.objects.visible_to(self.caller)
        found = visible.select_related("owner", "project", "environment").filter(pk=pk)
        return Response(SubscriptionSerializer(one(found, f"no subscription {pk}")).data)

    @call(
        "notifications",
        "Change a subscription",
        name="subscriptions_change",
        body=SubscriptionChangesSerializer,
        answer=SubscriptionSerializer,
        scope=Scope.ADMIN,
    )
    def patch(self, request: Request, pk: int) -> Response:
        """What is left out stays."""
        changes = self.body(SubscriptionChangesSerializer, partial=True)
        return Response(
            SubscriptionSerializer(change_subscription(pk, changes, by=self.caller)).data
        )

    @call(
        "notifications",
        "End a subscription",
        name="subscriptions_end",
        status=204,
        scope=Scope.ADMIN,
    )
    def delete(self, request: Request, pk: int) -> Response:
        """Nothing is sent there any more; its deliveries stay to be read."""
        end_subscription(pk, by=self.caller)
        return Response(status=204)


class TestView(Endpoint):
    """``subscriptions/{id}/test/``."""

    required_scope = Scope.ADMIN

    @call(
        "notifications",
        "Send a test message",
        name="subscriptions_test",
        answer=DeliverySerializer,
        status=202,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request, pk: int) -> Response:
        """It leaves within a second or two; read the delivery to see what came of it."""
        delivery = ask_for_test(pk, by=self.caller)
        return Response(DeliverySerializer(delivery).data, status=202)


class ConfirmView(Endpoint):
    """``subscriptions/{id}/confirm/``."""

    @call(
        "notifications",
        "Confirm a paused subscription",
        name="subscriptions_confirm",
        answer=SubscriptionSerializer,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request, pk: int) -> Response:
        """Requires ``manage_project``. Messages queued during the pause are sent."""
        return Response(SubscriptionSerializer(confirm_subscription(pk, by=self.caller)).data)


class DeliveriesView(Endpoint):
    """``deliveries/``."""

    queryset = Delivery.objects.none()
    filterset_class = DeliveryFilter

    @call(
        "notifications",
        "List what was sent",
        name="deliveries_list",
        answer=DeliverySerializer(many=True),
    )
    def get(self, request: Request) -> Response:
        """Of the subscriptions that you may see, newest first."""
        visible: Any = Subscription.objects.visible_to(self.caller).values("pk")
        return self.listed(Delivery.objects.filter(subscription__in=visible), DeliverySerializer)


class SendAgainView(Endpoint):
    """``deliveries/{id}/send-again/``."""

    required_scope = Scope.ADMIN

    @call(
        "notifications",
        "Send a message again",
        name="deliveries_send_again",
        answer=DeliverySerializer,
        status=202,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request, pk: int) -> Response:
        """Under the id that it had, so that a receiver takes it once."""
        return Response(DeliverySerializer(send_again(pk, by=self.caller)).data, status=202)
