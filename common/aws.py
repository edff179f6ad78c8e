"""AWS clients whose requests are signed by botocore and sent through ``common.http.guard``.

On its own, botocore would resolve hosts, use proxies from the environment and search the machine for
credentials. These clients do none of that (ADR 0025). Import this module on first use, because
botocore is slow to load.
"""

import os
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import cache
from http import HTTPStatus
from io import BytesIO
from typing import Any, Final

import botocore.session
from botocore.awsrequest import AWSPreparedRequest, AWSResponse
from botocore.config import Config
from botocore.exceptions import BotoCoreError, ClientError, HTTPClientError
from botocore.loaders import create_loader

from common.http.guard import OutboundHostUnavailable, OutboundRequestBlocked, send

MAX_RESPONSE_BYTES: Final = 16 * 1024 * 1024
_RETRYABLE_CODES: Final = frozenset(
    {
        "IDPCommunicationError",
        "RequestLimitExceeded",
        "RequestTimeout",
        "SlowDown",
        "Throttling",
        "ThrottlingException",
    }
)
_MAX_DETAIL_LENGTH: Final = 300
_get_shared_loader = cache(create_loader)
"""A loader caches the service descriptions, which take long to parse."""


class AwsError(Exception):
    """An AWS call failed.

    Attributes:
        code: AWS's error code, such as ``ValidationException``. Empty if AWS did not respond.
        is_transient: Whether a retry may succeed.
    """

    def __init__(self, message: str, *, code: str = "", is_transient: bool = False) -> None:
        super().__init__(message)
        self.message, self.code, self.is_transient = message, code, is_transient


class _NoResponse(HTTPClientError):  # type: ignore[misc]  # botocore has no types
    """The service did not respond. botocore retries any ``HTTPClientError``."""

    fmt = "{message}"


@dataclass(frozen=True)
class Credentials:
    """An AWS access key."""

    key_id: str
    secret: str = field(repr=False)
    session: str | None = field(default=None, repr=False)


def parse_credentials(secret: str) -> Credentials:
    """Parse a project secret's value: ``ACCESS_KEY_ID:SECRET_ACCESS_KEY[:SESSION_TOKEN]``.

    Raises:
        AwsError: The value has another format.
    """
    parts = secret.strip().split(":", 2)
    if not parts[1:] or not all(part.isascii() and part.split() == [part] for part in parts):
        raise AwsError(
            "The secret does not contain an AWS access key. Store it as "
            "ACCESS_KEY_ID:SECRET_ACCESS_KEY, followed by :SESSION_TOKEN if the key is temporary."
        )
    return Credentials(*parts)


def fetch_own_credentials(region: str) -> Credentials:
    """Return this process's credentials from AWS's default chain, such as the pod's IAM role.

    Call it only on an operator's setting. Requests to STS go through the guard. botocore itself
    reads the Pod Identity agent and the instance metadata, as it does for S3 storage.

    Raises:
        AwsError: There are none. That is transient, as botocore reports a timeout the same way.
        ClientError: STS rejected the request.
    """
    session = botocore.session.Session()
    session.register_component("data_loader", _get_shared_loader())
    session.set_config_variable("region", region)
    session.set_default_client_config(Config(retries={"total_max_attempts": 1}))
    session.register("before-send", lambda request, **_: _send_request(request, ""))
    try:
        if credentials := session.get_credentials():
            return Credentials(*credentials.get_frozen_credentials()[:3])
        cause = "none were found"
    except _NoResponse:
        raise
    except (BotoCoreError, OSError) as error:
        cause = type(error).__name__
    raise AwsError(
        f"Gatehouse could not get AWS credentials of its own ({cause}). An operator must check "
        "the IAM role of its pods.",
        is_transient=True,
    )


def create_client(
    service: str,
    *,
    region: str,
    credentials: Credentials,
    endpoint: str = "",
    ca_file: str = "",
    max_attempts: int = 1,
    **config: Any,
) -> Any:
    """Return a botocore client whose requests go through the SSRF guard.

    Args:
        service: botocore's name for the service, such as ``sagemaker``.
        endpoint: The service's ``https://host[:port]``, or empty for the region's default.
        ca_file: A PEM file of trusted CAs, or empty for the default CAs.
        max_attempts: Attempts per request. botocore sleeps between them.
        config: Further options of ``botocore.config.Config``.

    Raises:
        BotoCoreError, ValueError: The endpoint or region is invalid.
    """
    session = botocore.session.Session()
    session.register_component("data_loader", _get_shared_loader())
    # Ignore any AWS configuration files on this machine.
    for name in ("config_file", "credentials_file"):
        session.set_config_variable(name, os.devnull)
    client = session.create_client(
        service,
        region_name=region,
        endpoint_url=endpoint or None,
        aws_access_key_id=credentials.key_id,
        aws_secret_access_key=credentials.secret,
        aws_session_token=credentials.session,
        config=Config(
            user_agent="Gatehouse",
            defaults_mode="legacy",  # "auto" would query the instance metadata service
            ignore_configured_endpoint_urls=True,
            retries={"mode": "standard", "total_max_attempts": max_attempts},
            **config,
        ),
    )

    def send_guarded(request: AWSPreparedRequest, **_: Any) -> AWSResponse:
        return _send_request(request, ca_file)

    client.meta.events.register("before-send", send_guarded)
    return client


@contextmanager
def convert_errors() -> Iterator[None]:
    """Raise the errors of botocore and of the guard as ``AwsError``."""
    try:
        yield
    except ClientError as error:
        raise _convert_response_error(error) from error
    except OutboundRequestBlocked as error:
        raise AwsError(error.message) from error
    except BotoCoreError as error:
        raise AwsError(str(error), is_transient=isinstance(error, HTTPClientError)) from error


def _convert_response_error(error: ClientError) -> AwsError:
    details = error.response.get("Error", {})
    status = error.response.get("ResponseMetadata", {}).get("HTTPStatusCode", 0)
    code = str(details.get("Code") or status)
    text = "".join(filter(str.isprintable, str(details.get("Message") or "")[:_MAX_DETAIL_LENGTH]))
    detail = f": {text.rstrip(' .')}" if text and not text.startswith("<") else ""
    return AwsError(
        f"The AWS request {error.operation_name} failed with {code}{detail}.",
        code=code,
        is_transient=code in _RETRYABLE_CODES
        or status == HTTPStatus.TOO_MANY_REQUESTS
        or status >= HTTPStatus.INTERNAL_SERVER_ERROR,
    )


class _RawBody(BytesIO):
    """A response body with the interface that botocore expects."""

    def stream(self, **_: Any) -> list[bytes]:
        """Return the whole body as one chunk."""
        return [self.read()]


def _send_request(request: AWSPreparedRequest, ca_file: str) -> AWSResponse:
    headers = {
        name: value.decode("latin-1") if isinstance(value, bytes) else value
        for name, value in request.headers.items()
    }
    body = request.body or b""
    content = body.encode() if isinstance(body, str) else body
    try:
        response = send(
            request.method,
            request.url,
            content if isinstance(content, bytes) else content.read(),
            headers,
            ca_file=ca_file,
            max_bytes=MAX_RESPONSE_BYTES,
        )
    except OutboundHostUnavailable as error:
        raise _NoResponse(message=error.message) from error
    if not response.is_complete:
        raise _NoResponse(message="The response was too large or too slow.")
    return AWSResponse(request.url, response.status, response.headers, _RawBody(response.content))
