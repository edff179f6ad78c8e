"""Send the signed deployment webhook.

The message follows Standard Webhooks (``common/http/webhook_signing.py``). Its ID stays the same
across retries, so that the receiver can deduplicate it.
"""

from http import HTTPStatus
from typing import Any

import orjson
from django.conf import settings
from django.utils import timezone

from audit.fallbacks.attachment import get_checkpoint_attachment
from catalog.secrets.store import read_secret
from common.http.guard import (
    OutboundHostUnavailable,
    OutboundRequestBlocked,
    OutboundResponse,
    post,
)
from common.http.webhook_signing import SecretUnreadable, decode_signing_secret, sign_webhook
from deployments.delivery.references import build_job_references
from deployments.executors.callback import build_callback_token, hash_token
from deployments.executors.port import PermanentError, TransientError
from deployments.executors.secrets import get_signing_secret_ref
from deployments.executors.work import Work
from deployments.models import Target
from releases.contents.deploy_commit import get_deploy_commit

_MAX_EXCERPT_LENGTH = 200
_RETRYABLE_STATUSES = {
    HTTPStatus.REQUEST_TIMEOUT,
    HTTPStatus.TOO_EARLY,
    HTTPStatus.TOO_MANY_REQUESTS,
}


def send_webhook(work: Work) -> None:
    """Send the webhook.

    Raises:
        PermanentError: the receiver rejects it, or it cannot be signed.
        TransientError: the receiver is temporarily unavailable.
    """
    deployment, target = work.deployment, work.target
    token = build_callback_token(deployment)
    body = orjson.dumps(_build_payload(work, token))
    message_id = f"deployment-{deployment.pk}"
    timestamp = str(int(timezone.now().timestamp()))
    headers = {
        "content-type": "application/json",
        "user-agent": "Gatehouse",
        "webhook-id": message_id,
        "webhook-timestamp": timestamp,
        "webhook-signature": sign_webhook(get_signing_key(target), message_id, timestamp, body),
    }
    with (
        work.leased() as row
    ):  # store it first, because the report may arrive before the request returns
        row.callback_digest = hash_token(token)
        row.save(update_fields=["callback_digest"])
    try:
        response = post(target.webhook_url, body, headers)
    except OutboundHostUnavailable as unavailable:
        raise TransientError(unavailable.message) from unavailable
    except OutboundRequestBlocked as rejected:
        raise PermanentError(rejected.message) from rejected
    _check_response(response)


def _check_response(response: OutboundResponse) -> None:
    if HTTPStatus.OK <= response.status < HTTPStatus.MULTIPLE_CHOICES:
        return
    excerpt = "".join(c for c in response.text[:_MAX_EXCERPT_LENGTH] if c.isprintable()).strip()
    message = f"The webhook receiver returned HTTP {response.status}" + (
        f": {excerpt}" if excerpt else "."
    )
    if (
        response.status >= HTTPStatus.INTERNAL_SERVER_ERROR
        or response.status in _RETRYABLE_STATUSES
    ):
        raise TransientError(message)
    raise PermanentError(message)


def _build_payload(work: Work, token: str) -> dict[str, Any]:
    deployment, change_request = work.deployment, work.change_request
    release = change_request.release
    references = build_job_references(work.versions, deployment.environment_id)
    return {
        "type": "deployment.requested",
        "deployment": deployment.pk,
        "change_request": change_request.label,
        "project": change_request.project.slug,
        "environment": change_request.environment.name,
        "release": {"version": release.version, "content_digest": release.content_digest},
        "commit": get_deploy_commit(change_request) or None,
        "items": [
            {
                "artifact": item.artifact_version.artifact.name,
                "kind": item.artifact_version.artifact.kind,
                "version": item.artifact_version.version,
                "digest": item.artifact_version.digest,
                "uri": item.artifact_version.uri,
                **(
                    {"reference": text}
                    if (text := references.get(item.artifact_version_id))
                    else {}
                ),
            }
            for item in release.items.select_related("artifact_version__artifact")
        ],
        "report_by": deployment.give_up_at.isoformat(),
        "log_checkpoint": get_checkpoint_attachment(),
        "callback": {
            "url": f"{settings.PUBLIC_URL}/api/v1/deployments/{deployment.pk}/report/",
            "token": token,
        },
    }


def get_signing_key(target: Target) -> bytes:
    """Return the target's signing key.

    Raises:
        PermanentError: the secret is missing, or not bound to the project.
    """
    try:
        return decode_signing_secret(
            read_secret(get_signing_secret_ref(target)), target.webhook_secret
        )
    except SecretUnreadable as error:
        raise PermanentError(f"The webhook cannot be signed: {error}") from error
