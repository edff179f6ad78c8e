"""Generic trigger that sends a signed POST request.

Follows Standard Webhooks (``common/http/webhook_signing.py``) and adds ``Idempotency-Key``. Retries
reuse the ID and receivers must process each ID once, so retries are safe.
"""

from datetime import datetime
from typing import Final

import orjson
from django.utils import timezone

from common.http.webhook_signing import SecretUnreadable, decode_signing_secret, sign_webhook
from common.triggers.base import (
    Job,
    RunLookup,
    RunPhase,
    RunRef,
    RunStatus,
    Trigger,
    TriggerRejected,
)
from common.triggers.http_client import TriggerClient
from common.triggers.kinds import TriggerKind


class WebhookTrigger:
    """A trigger for an endpoint that accepts signed webhooks."""

    name = "The webhook receiver"
    supports_polling = False
    is_idempotent = True

    def find(self, job: Job, since: datetime) -> RunLookup:
        """Report no run, because resending is safe."""
        return RunLookup()

    def begin(self, job: Job) -> RunRef:
        body = orjson.dumps(job.payload())
        timestamp = str(int(timezone.now().timestamp()))
        try:
            signed = sign_webhook(decode_signing_secret(job.secret), job.own_id, timestamp, body)
        except SecretUnreadable as error:
            raise TriggerRejected(f"Cannot sign the webhook: {error}") from error
        client = TriggerClient(self.name)
        headers = {
            "content-type": "application/json",
            "idempotency-key": job.own_id,
            "webhook-id": job.own_id,
            "webhook-timestamp": timestamp,
            "webhook-signature": signed,
        }
        client.check_status(client.send(job.address, body, headers))
        return RunRef(job.own_id)

    def get_status(self, job: Job, run_ref: RunRef) -> RunStatus:
        """Report the run as waiting, because its status cannot be read."""
        return RunStatus(RunPhase.WAITING, "The receiver accepted the webhook.", run_ref)


TRIGGERS: Final[dict[str, Trigger]] = {TriggerKind.WEBHOOK: WebhookTrigger()}
