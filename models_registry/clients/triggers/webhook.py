"""Generic trigger that sends a signed POST request.

Follows Standard Webhooks (``common/http/webhook_signing.py``) and adds ``Idempotency-Key``. Retries
reuse the ID and receivers must process each ID once, so retries are safe.
"""

from datetime import datetime
from typing import Final

import orjson
from django.utils import timezone

from audit.fallbacks.attachment import get_checkpoint_attachment
from common.http.webhook_signing import SecretUnreadable, decode_signing_secret, sign_webhook
from models_registry.clients.naming import RETRAINING_TAG
from models_registry.clients.triggers.base import (
    RunLookup,
    RunPhase,
    RunRef,
    RunStatus,
    TrainingJob,
    TrainingToolRejected,
    Trigger,
)
from models_registry.clients.triggers.http_client import TrainingToolClient
from models_registry.models import TriggerKind


class WebhookTrigger:
    """A trigger for an endpoint that accepts signed webhooks."""

    name = "The webhook receiver"
    supports_polling = False
    is_idempotent = True

    def find(self, order: TrainingJob, since: datetime) -> RunLookup:
        """Report no run, because resending is safe."""
        return RunLookup()

    def begin(self, order: TrainingJob) -> RunRef:
        body = orjson.dumps(_build_payload(order))
        timestamp = str(int(timezone.now().timestamp()))
        try:
            signed = sign_webhook(
                decode_signing_secret(order.secret), order.own_id, timestamp, body
            )
        except SecretUnreadable as error:
            raise TrainingToolRejected(f"Cannot sign the webhook: {error}") from error
        client = TrainingToolClient(self.name)
        headers = {
            "content-type": "application/json",
            "idempotency-key": order.own_id,
            "webhook-id": order.own_id,
            "webhook-timestamp": timestamp,
            "webhook-signature": signed,
        }
        client.check_status(client.send(order.address, body, headers))
        return RunRef(order.own_id)

    def get_status(self, order: TrainingJob, run_ref: RunRef) -> RunStatus:
        """Report the run as waiting, because its status cannot be read."""
        return RunStatus(RunPhase.WAITING, "The receiver accepted the webhook.", run_ref)


def _build_payload(order: TrainingJob) -> dict[str, object]:
    return {
        "type": "retraining.requested",
        "request": order.own_id,
        "model": order.model,
        "parameters": dict(order.parameters),
        "expires_at": order.expires_at,
        "mlflow_tag": {"key": RETRAINING_TAG, "value": order.own_id},
        "log_checkpoint": get_checkpoint_attachment(),
    }


TRIGGERS: Final[dict[str, Trigger]] = {TriggerKind.WEBHOOK: WebhookTrigger()}
