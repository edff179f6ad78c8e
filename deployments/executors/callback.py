"""The single-use token with which a webhook executor reports a deployment's result."""

import hashlib

from django.utils.crypto import salted_hmac

from deployments.models import Deployment


def build_callback_token(deployment: Deployment) -> str:
    """Return the deployment's callback token. It stays the same when the webhook is retried."""
    return salted_hmac(
        "gatehouse.deployments.callback", str(deployment.pk), algorithm="sha256"
    ).hexdigest()


def hash_token(token: str) -> str:
    """Return the token's SHA-256 hash, which is stored instead of the token."""
    return hashlib.sha256(token.encode("utf-8", "surrogatepass")).hexdigest()
