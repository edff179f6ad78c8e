"""The signed call to an outside executor.

The message follows Standard Webhooks (``audit/webhooks.py``). Its id stays the same when it is sent again,
so that a receiver carries it out once.
"""

from http import HTTPStatus
from typing import Any

import orjson
from django.conf import settings
from django.utils import timezone

from audit.fallbacks.enclosed import enclosed_checkpoint
from audit.outgoing import Answer, OutgoingRefused, OutgoingUnavailable, post
from audit.webhooks import SecretUnreadable, signature, signing_key
from catalog.secrets.store import read_secret
from deployments.executors.callback import callback_token, digest_of_token
from deployments.executors.port import DefiniteNo, NoAnswer
from deployments.executors.work import Work
from deployments.models import Target
from deployments.secrets import signing_ref

_SHOWN = 200
_AGAIN = {
    HTTPStatus.REQUEST_TIMEOUT,
    HTTPStatus.TOO_EARLY,
    HTTPStatus.TOO_MANY_REQUESTS,
}


def call(work: Work) -> None:
    """Tell the executor.

    Raises:
        DefiniteNo: it refuses, or the call cannot be signed.
        NoAnswer: it may take the same call later.
    """
    deployment, target = work.deployment, work.target
    token = callback_token(deployment)
    body = orjson.dumps(_message(work, token))
    message_id = f"deployment-{deployment.pk}"
    timestamp = str(int(timezone.now().timestamp()))
    headers = {
        "content-type": "application/json",
        "user-agent": "Gatehouse",
        "webhook-id": message_id,
        "webhook-timestamp": timestamp,
        "webhook-signature": signature(secret_of(target), message_id, timestamp, body),
    }
    with work.leased() as row:  # before the call, since the report may come before the call returns
        row.callback_digest = digest_of_token(token)
        row.save(update_fields=["callback_digest"])
    try:
        answer = post(target.webhook_url, body, headers)
    except OutgoingUnavailable as silence:
        raise NoAnswer(silence.sentence) from silence
    except OutgoingRefused as refusal:
        raise DefiniteNo(refusal.sentence) from refusal
    _judge(answer)


def _judge(answer: Answer) -> None:
    if HTTPStatus.OK <= answer.status < HTTPStatus.MULTIPLE_CHOICES:
        return
    said = "".join(c for c in answer.text[:_SHOWN] if c.isprintable()).strip()
    sentence = f"The executor answered {answer.status}" + (f": {said}" if said else ".")
    if answer.status >= HTTPStatus.INTERNAL_SERVER_ERROR or answer.status in _AGAIN:
        raise NoAnswer(sentence)
    raise DefiniteNo(sentence)


def _message(work: Work, token: str) -> dict[str, Any]:
    deployment, change_request = work.deployment, work.change_request
    release = change_request.release
    return {
        "type": "deployment.requested",
        "deployment": deployment.pk,
        "change_request": change_request.label,
        "project": change_request.project.slug,
        "environment": change_request.environment.name,
        "release": {"version": release.version, "content_digest": release.content_digest},
        "items": [
            {
                "artifact": item.artifact_version.artifact.name,
                "kind": item.artifact_version.artifact.kind,
                "version": item.artifact_version.version,
                "digest": item.artifact_version.digest,
                "uri": item.artifact_version.uri,
            }
            for item in release.items.select_related("artifact_version__artifact")
        ],
        "report_by": deployment.give_up_at.isoformat(),
        "log_checkpoint": enclosed_checkpoint(),
        "callback": {
            "url": f"{settings.PUBLIC_URL}/api/v1/deployments/{deployment.pk}/report/",
            "token": token,
        },
    }


def secret_of(target: Target) -> bytes:
    """Return what the calls to this target are signed with.

    Raises:
        DefiniteNo: the secret is missing, or not bound to the project.
    """
    try:
        return signing_key(read_secret(signing_ref(target)), target.webhook_secret)
    except SecretUnreadable as error:
        raise DefiniteNo(f"The call cannot be signed: {error}") from error
