"""Whether a call comes from the system that somebody connected, and is answered there and nowhere else."""

import hmac
from urllib.parse import urlsplit

from audit.webhooks import SecretUnreadable
from catalog.secrets.store import read_secret
from integrations.deployment_gates.errors import CallRefused
from integrations.deployment_gates.models import GateConnection
from integrations.deployment_gates.secrets import verification_ref


def signature_of(connection: GateConnection, body: bytes, algorithm: str) -> str:
    """Return the HMAC in hexadecimal that the bytes have under the connection's secret.

    Raises:
        CallRefused: the secret cannot be read.
    """
    try:
        secret = read_secret(verification_ref(connection))
    except SecretUnreadable as error:
        raise CallRefused("The secret of this gate cannot be read here.") from error
    return hmac.digest(secret.encode(), body, algorithm).hex()


def check_signature(wanted: str, given: str, header: str) -> None:
    """Let a call in that is signed as it should be.

    Raises:
        CallRefused: it is not.
    """
    if not hmac.compare_digest(wanted.encode(), given.encode()):
        raise CallRefused(f"The signature in {header} is not that of this body.")


def check_address(connection: GateConnection, where: str) -> None:
    """Let an answer go to the API that somebody connected, whatever a payload says.

    Raises:
        CallRefused: it is wanted elsewhere.
    """
    ours, asked = urlsplit(connection.url), urlsplit(where)
    if (ours.scheme, ours.netloc) != (asked.scheme, asked.netloc):
        raise CallRefused(f"The answer is wanted elsewhere than at {connection.url}.")
