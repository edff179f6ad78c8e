"""Endpoint for MLflow webhooks."""

from typing import Any
from uuid import UUID

from rest_framework import serializers
from rest_framework.permissions import AllowAny
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.endpoint import BaseApiView
from catalog.api.openapi import api_operation
from models_registry.actions.receive_webhook import receive_mlflow_webhook
from models_registry.errors import WebhookRejected
from models_registry.sync.webhooks import MAX_BODY_BYTES


class DeliverySerializer(serializers.Serializer[Any]):
    """An MLflow webhook payload."""

    entity = serializers.CharField()
    action = serializers.CharField()
    timestamp = serializers.CharField()
    data = serializers.DictField()  # type: ignore[assignment]  # MLflow's own name


class TakenSerializer(serializers.Serializer[Any]):
    """The outcome of a webhook delivery."""

    detail = serializers.CharField()


class WebhookView(BaseApiView):
    """``mlflow-webhooks/{key}/``: authenticated by the signature instead of an account."""

    authentication_classes = []
    permission_classes = [AllowAny]

    @api_operation(
        "model registries",
        "Receive an MLflow webhook",
        name="mlflow_webhooks_take",
        body=DeliverySerializer,
        response=TakenSerializer,
    )
    def post(self, request: Request, key: UUID) -> Response:
        """MLflow signs the raw request body. A valid delivery only queues a sync of the model."""
        # The signature covers the raw bytes, so do not use request.data.
        body: bytes = request.stream.read(MAX_BODY_BYTES + 1) if request.stream else b""
        if len(body) > MAX_BODY_BYTES:
            raise WebhookRejected(f"The webhook body must not exceed {MAX_BODY_BYTES} bytes.")
        return Response({"detail": receive_mlflow_webhook(key, request.headers, body)})
