"""Accept a webhook executor's result, authenticated by its callback token."""

import hmac

from django.db import transaction

from catalog.models import the_portal
from deployments.audit_events import DeploymentEvent
from deployments.errors import CallbackRefused, NotWaiting
from deployments.executors.callback import callback_token, digest_of_token
from deployments.models import Deployment
from deployments.results import checked, take

_REFUSED = (
    "The token does not match this deployment. Send the callback token from the webhook request "
    "unchanged."
)


@transaction.atomic(durable=True)
def report(deployment_id: int, token: str, *, result: str, comment: str = "") -> Deployment:
    """Record the executor's result and end the deployment.

    The callback token is the only credential. It is valid for one report, from the time the webhook
    is sent, even before that request has returned.

    Raises:
        InvalidCallbackToken: the deployment does not exist, or the token does not match.
        NotAwaitingResult: a result was already reported, or the deployment timed out.
        InvalidInput: the result or the comment is invalid.
    """
    if not Deployment.objects.filter(pk=deployment_id).exists():
        raise CallbackRefused(_REFUSED)
    deployment = Deployment.objects.lock_with_request(deployment_id)
    if not _is_ours(deployment, token):
        raise CallbackRefused(_REFUSED)
    if not deployment.callback_digest or deployment.is_finished:
        raise NotWaiting(
            f"The {deployment.audit_object['label']} is {deployment.get_state_display().lower()}. "
            "A result can be reported only once, while the deployment is waiting for it."
        )
    outcome, cleaned_comment = checked(result, comment)
    take(
        deployment,
        outcome,
        cleaned_comment,
        event=DeploymentEvent.REPORTED,
        by=the_portal(),
        who="The executor",
    )
    return deployment


def _is_ours(deployment: Deployment, token: str) -> bool:
    """Return whether the token belongs to the deployment, even if it was already used."""
    digest = digest_of_token(token)
    expected = digest_of_token(callback_token(deployment))
    return hmac.compare_digest(digest, deployment.callback_digest or expected)
