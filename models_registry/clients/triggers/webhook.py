"""Generic trigger that sends a signed POST request.

Follows Standard Webhooks (``audit/webhooks.py``) and adds ``Idempotency-Key``. Retries reuse the ID
and receivers must process each ID once, so retries are safe.
"""

from datetime import datetime
from typing import Final

import orjson
from django.utils import timezone

from audit.fallbacks.enclosed import enclosed_checkpoint
from audit.webhooks import SecretUnreadable, signature, signing_key
from models_registry.clients.triggers.asking import Tool
from models_registry.clients.triggers.port import (
    Begun,
    Found,
    Order,
    Phase,
    Seen,
    ToolRefused,
    Trigger,
)
from models_registry.models import TriggerKind
from models_registry.naming import RETRAINING_TAG


class WebhookTrigger:
    """A trigger for an endpoint that accepts signed webhooks."""

    name = "The webhook receiver"
    looks = False
    repeats = True

    def find(self, order: Order, since: datetime) -> Found:
        """Report no run, because resending is safe."""
        return Found()

    def begin(self, order: Order) -> Begun:
        """Send the webhook."""
        body = orjson.dumps(_message(order))
        timestamp = str(int(timezone.now().timestamp()))
        try:
            signed = signature(signing_key(order.secret), order.own_id, timestamp, body)
        except SecretUnreadable as error:
            raise ToolRefused(f"Cannot sign the webhook: {error}") from error
        client = Tool(self.name)
        headers = {
            "content-type": "application/json",
            "idempotency-key": order.own_id,
            "webhook-id": order.own_id,
            "webhook-timestamp": timestamp,
            "webhook-signature": signed,
        }
        client.judge(client.send(order.address, body, headers))
        return Begun(order.own_id)

    def look(self, order: Order, run_ref: Begun) -> Seen:
        """Report the run as waiting, because its status cannot be read."""
        return Seen(Phase.WAITING, "The receiver accepted the webhook.", run_ref)


def _message(order: Order) -> dict[str, object]:
    return {
        "type": "retraining.requested",
        "request": order.own_id,
        "model": order.model,
        "parameters": dict(order.parameters),
        "expires_at": order.expires_at,
        "mlflow_tag": {"key": RETRAINING_TAG, "value": order.own_id},
        "log_checkpoint": enclosed_checkpoint(),
    }


TRIGGERS: Final[dict[str, Trigger]] = {TriggerKind.WEBHOOK: WebhookTrigger()}
