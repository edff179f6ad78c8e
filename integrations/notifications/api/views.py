"""API endpoints for subscriptions and deliveries."""

from typing import Any

from django_filters import rest_framework as filters
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.endpoint import BaseApiView, get_or_not_found
from catalog.api.openapi import api_operation
from catalog.errors import InvalidInput
from catalog.models import TokenScope as Scope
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


class SubscriptionsView(BaseApiView):
    """``subscriptions/``."""

    queryset = Subscription.objects.none()
    filterset_class = SubscriptionFilter
    required_scope = Scope.ADMIN

    @api_operation(
        "notifications",
        "List subscriptions",
        name="subscriptions_list",
        response=SubscriptionSerializer(many=True),
    )
    def get(self, request: Request) -> Response:
        """Returns your own and those of the projects you manage, including ended ones."""
        visible = Subscription.objects.visible_to(self.caller)
        subscriptions = visible.select_related("owner", "project", "environment")
        return self.list_response(subscriptions, SubscriptionSerializer)

    @api_operation(
        "notifications",
        "Create a subscription",
        name="subscriptions_create",
        body=NewSubscriptionSerializer,
        response=SubscriptionSerializer,
        status=201,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request) -> Response:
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


class SubscriptionView(BaseApiView):
    """``subscriptions/{id}/``."""

    required_scope = Scope.ADMIN

    @api_operation(
        "notifications",
        "Get a subscription",
        name="subscriptions_read",
        response=SubscriptionSerializer,
    )
    def get(self, request: Request, pk: int) -> Response:
        """Includes the last delivery error."""
        visible = Subscription.objects.visible_to(self.caller)
        subscriptions = visible.select_related("owner", "project", "environment").filter(pk=pk)
        return Response(
            SubscriptionSerializer(get_or_not_found(subscriptions, f"no subscription {pk}")).data
        )

    @api_operation(
        "notifications",
        "Update a subscription",
        name="subscriptions_change",
        body=SubscriptionChangesSerializer,
        response=SubscriptionSerializer,
        scope=Scope.ADMIN,
    )
    def patch(self, request: Request, pk: int) -> Response:
        """Omitted fields are unchanged."""
        changes = self.validate_body(SubscriptionChangesSerializer, partial=True)
        return Response(
            SubscriptionSerializer(update_subscription(pk, changes, by=self.caller)).data
        )

    @api_operation(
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


class TestSubscriptionView(BaseApiView):
    """``subscriptions/{id}/test/``."""

    required_scope = Scope.ADMIN

    @api_operation(
        "notifications",
        "Send a test message",
        name="subscriptions_test",
        response=DeliverySerializer,
        status=202,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request, pk: int) -> Response:
        """The message is sent within seconds. Check the delivery for the outcome."""
        delivery = queue_test_message(pk, by=self.caller)
        return Response(DeliverySerializer(delivery).data, status=202)


class ConfirmSubscriptionView(BaseApiView):
    """``subscriptions/{id}/confirm/``."""

    @api_operation(
        "notifications",
        "Resume a paused subscription",
        name="subscriptions_confirm",
        response=SubscriptionSerializer,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request, pk: int) -> Response:
        """Requires ``manage_project``. Messages queued during the pause are sent."""
        return Response(SubscriptionSerializer(confirm_subscription(pk, by=self.caller)).data)


class DeliveriesView(BaseApiView):
    """``deliveries/``."""

    queryset = Delivery.objects.none()
    filterset_class = DeliveryFilter

    @api_operation(
        "notifications",
        "List deliveries",
        name="deliveries_list",
        response=DeliverySerializer(many=True),
    )
    def get(self, request: Request) -> Response:
        """Returns the deliveries of the subscriptions you can view, newest first."""
        visible: Any = Subscription.objects.visible_to(self.caller).values("pk")
        return self.list_response(
            Delivery.objects.filter(subscription__in=visible), DeliverySerializer
        )


class ResendDeliveryView(BaseApiView):
    """``deliveries/{id}/send-again/``."""

    required_scope = Scope.ADMIN

    @api_operation(
        "notifications",
        "Resend a message",
        name="deliveries_send_again",
        response=DeliverySerializer,
        status=202,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request, pk: int) -> Response:
        """Uses the original message ID, so that the recipient can deduplicate it."""
        return Response(DeliverySerializer(resend_delivery(pk, by=self.caller)).data, status=202)
