"""Webhook deliveries and the sync hints they create. Payloads are never trusted as data."""

from django.db import models

from models_registry.models.registry import Registry


class Hint(models.Model):
    """Marks a model for sync. Created by the webhook receiver and deleted by the worker."""

    registry = models.ForeignKey(Registry, models.CASCADE, related_name="hints")
    model_name = models.CharField(max_length=500)
    given_at = models.DateTimeField(auto_now_add=True)

    class Meta:
        ordering = ["id"]
        constraints = [
            models.UniqueConstraint(fields=["registry", "model_name"], name="one_hint_per_model"),
        ]

    def __str__(self) -> str:
        return self.model_name


class WebhookDelivery(models.Model):
    """A received delivery, kept for one day to detect duplicates."""

    registry = models.ForeignKey(Registry, models.CASCADE, related_name="+")
    delivery_id = models.CharField(max_length=100)
    received_at = models.DateTimeField(auto_now_add=True)
    entity = models.CharField(max_length=60)
    action = models.CharField(max_length=60)

    class Meta:
        ordering = ["-id"]
        constraints = [
            models.UniqueConstraint(fields=["registry", "delivery_id"], name="delivery_taken_once"),
        ]
        indexes = [models.Index(fields=["received_at"], name="delivery_by_time")]

    def __str__(self) -> str:
        return self.delivery_id
