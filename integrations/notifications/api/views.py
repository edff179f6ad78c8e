"""API endpoints for subscriptions and deliveries."""

from typing import Any

from django_filters import rest_framework as filters
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.endpoint import get_or_not_found
from catalog.api.viewsets import BaseViewSet, Delete, Get, Patch, Post
from catalog.errors import InvalidInput
from integrations.notifications.actions.confirm_subscription import confirm_subscription
from integrations.notifications.actions.end_subscription import end_subscription
from integrations.notifications.actions.queue_test_message import queue_test_message
from integrations.notifications.actions.resend_delivery import resend_delivery
from integrations.notifications.actions.subscribe import subscribe
from integrations.notifications.actions.update_subscription import update_subscription
from integrations.notifications.api.serializers import (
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


class SubscriptionViewSet(BaseViewSet):
    """Notification subscriptions."""

    tag = "notifications"
    operation_prefix = "subscriptions"
    serializer_class = SubscriptionSerializer
    filterset_class = SubscriptionFilter

    @Get("List subscriptions")
    def list(self, request: Request) -> Response:
        """Returns your own and those of the projects you manage, including ended ones."""
        visible = Subscription.objects.visible_to(self.caller)
        subscriptions = visible.select_related("owner", "project", "environment")
        return self.list_response(subscriptions, SubscriptionSerializer)

    @Post("Create a subscription", body=NewSubscriptionSerializer, status=201)
    def create(self, request: Request) -> Response:
        """Requires ``manage_project``, except for email to your own address."""
        fields = self.validate_body(NewSubscriptionSerializer)
        slug, name = fields.pop("project", None), fields.pop("environment", None)
        if name and not slug:
            raise InvalidInput.for_field(
                "environment", "Specify the environment's project as well."
            )
        project = self.get_project(slug) if slug else None
        environment = self.get_environment(slug, name) if slug and name else None
        subscription = subscribe(**fields, project=project, environment=environment, by=self.caller)
        return Response(SubscriptionSerializer(subscription).data, status=201)

    @Get("Get a subscription")
    def read(self, request: Request, pk: int) -> Response:
        """Includes the last delivery error."""
        visible = Subscription.objects.visible_to(self.caller)
        subscriptions = visible.select_related("owner", "project", "environment").filter(pk=pk)
        return Response(
            SubscriptionSerializer(get_or_not_found(subscriptions, f"no subscription {pk}")).data
        )

    @Patch("Update a subscription", body=SubscriptionChangesSerializer)
    def change(self, request: Request, pk: int) -> Response:
        """Omitted fields are unchanged."""
        changes = self.validate_body(SubscriptionChangesSerializer, partial=True)
        return Response(
            SubscriptionSerializer(update_subscription(pk, changes, by=self.caller)).data
        )

    @Delete("End a subscription", status=204)
    def end(self, request: Request, pk: int) -> Response:
        """No more messages are sent. The delivery history is kept."""
        end_subscription(pk, by=self.caller)
        return Response(status=204)

    @Post("Send a test message", response=DeliverySerializer, status=202)
    def test(self, request: Request, pk: int) -> Response:
        """The message is sent within seconds. Check the delivery for the outcome."""
        delivery = queue_test_message(pk, by=self.caller)
        return Response(DeliverySerializer(delivery).data, status=202)

    @Post("Resume a paused subscription")
    def confirm(self, request: Request, pk: int) -> Response:
        """Requires ``manage_project``. Messages queued during the pause are sent."""
        return Response(SubscriptionSerializer(confirm_subscription(pk, by=self.caller)).data)


class DeliveryViewSet(BaseViewSet):
    """The messages that were sent for subscriptions."""

    tag = "notifications"
    operation_prefix = "deliveries"
    serializer_class = DeliverySerializer
    filterset_class = DeliveryFilter

    @Get("List deliveries")
    def list(self, request: Request) -> Response:
        """Returns the deliveries of the subscriptions you can view, newest first."""
        visible: Any = Subscription.objects.visible_to(self.caller).values("pk")
        return self.list_response(
            Delivery.objects.filter(subscription__in=visible), DeliverySerializer
        )

    @Post("Resend a message", status=202)
    def send_again(self, request: Request, pk: int) -> Response:
        """Uses the original message ID, so that the recipient can deduplicate it."""
        return Response(DeliverySerializer(resend_delivery(pk, by=self.caller)).data, status=202)
