"""API endpoints for subscriptions and deliveries."""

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
    """Filters for the subscription list."""

    project = filters.CharFilter(field_name="project__slug")

    class Meta:
        model = Subscription
        fields = ["channel"]


class DeliveryFilter(filters.FilterSet):
    """Filters for the delivery list."""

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
        "List subscriptions",
        name="subscriptions_list",
        answer=SubscriptionSerializer(many=True),
    )
    def get(self, request: Request) -> Response:
        """Returns your own and those of the projects you manage, including ended ones."""
        visible = Subscription.objects.visible_to(self.caller)
        subscriptions = visible.select_related("owner", "project", "environment")
        return self.listed(subscriptions, SubscriptionSerializer)

    @call(
        "notifications",
        "Create a subscription",
        name="subscriptions_create",
        body=NewSubscriptionSerializer,
        answer=SubscriptionSerializer,
        status=201,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request) -> Response:
        """Requires ``manage_project``, except for email to your own address."""
        fields = self.body(NewSubscriptionSerializer)
        slug, name = fields.pop("project", None), fields.pop("environment", None)
        if name and not slug:
            raise InvalidInput.of("environment", "Specify the environment's project as well.")
        project = self.project(slug) if slug else None
        environment = self.environment(slug, name) if slug and name else None
        subscription = subscribe(**fields, project=project, environment=environment, by=self.caller)
        return Response(SubscriptionSerializer(subscription).data, status=201)


class SubscriptionView(Endpoint):
    """``subscriptions/{id}/``."""

    required_scope = Scope.ADMIN

    @call(
        "notifications",
        "Get a subscription",
        name="subscriptions_read",
        answer=SubscriptionSerializer,
    )
    def get(self, request: Request, pk: int) -> Response:
        """Includes the last delivery error."""
        visible = Subscription.objects.visible_to(self.caller)
        subscriptions = visible.select_related("owner", "project", "environment").filter(pk=pk)
        return Response(SubscriptionSerializer(one(subscriptions, f"no subscription {pk}")).data)

    @call(
        "notifications",
        "Update a subscription",
        name="subscriptions_change",
        body=SubscriptionChangesSerializer,
        answer=SubscriptionSerializer,
        scope=Scope.ADMIN,
    )
    def patch(self, request: Request, pk: int) -> Response:
        """Omitted fields are unchanged."""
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
        """No more messages are sent. The delivery history is kept."""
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
        """The message is sent within seconds. Check the delivery for the outcome."""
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
        "List deliveries",
        name="deliveries_list",
        answer=DeliverySerializer(many=True),
    )
    def get(self, request: Request) -> Response:
        """Returns the deliveries of the subscriptions you can view, newest first."""
        visible: Any = Subscription.objects.visible_to(self.caller).values("pk")
        return self.listed(Delivery.objects.filter(subscription__in=visible), DeliverySerializer)


class SendAgainView(Endpoint):
    """``deliveries/{id}/send-again/``."""

    required_scope = Scope.ADMIN

    @call(
        "notifications",
        "Resend a message",
        name="deliveries_send_again",
        answer=DeliverySerializer,
        status=202,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request, pk: int) -> Response:
        """Uses the original message ID, so that the recipient can deduplicate it."""
        return Response(DeliverySerializer(send_again(pk, by=self.caller)).data, status=202)
