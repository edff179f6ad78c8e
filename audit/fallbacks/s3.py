"""S3 client whose requests are signed by botocore and sent through ``common.http.guard``.

botocore handles signing, error parsing and retries. On its own it would also resolve hosts, use
proxies from the environment and search for credentials. This client connects only to validated
addresses and reads credentials from one file.
"""

import configparser
import os
from io import BytesIO
from pathlib import Path
from typing import Any, Final, NamedTuple

import botocore.session
from botocore.awsrequest import AWSPreparedRequest, AWSResponse
from botocore.config import Config
from botocore.exceptions import HTTPClientError

from audit.fallbacks.port import NotKept
from common.http.guard import OutboundHostUnavailable, send

MAX_ATTEMPTS: Final = 3
"""Attempts per request before the store is considered unavailable."""
_SECTION: Final = "default"
_KEY_ID: Final = "aws_access_key_id"
_SECRET: Final = "aws_secret_access_key"  # noqa: S105 -- a configuration key, not a secret
_SESSION: Final = "aws_session_token"


class StoreUnavailable(HTTPClientError):  # type: ignore[misc]  # botocore has no types
    """The store did not respond. botocore retries any ``HTTPClientError``."""

    fmt = "{sentence}"


class Credentials(NamedTuple):
    """S3 access credentials."""

    key_id: str
    secret: str
    session: str | None


def create_s3_client(
    *,
    endpoint: str,
    region: str,
    credentials: Credentials,
    ca_file: str = "",
    max_attempts: int = MAX_ATTEMPTS,
) -> Any:
    """Return a botocore client whose requests go through the SSRF guard.

    Args:
        endpoint: The store's ``https://host[:port]``, or empty for AWS.
        region: The region used in signatures.
        credentials: The access credentials.
        ca_file: A PEM file of trusted CAs, or empty for the default CAs.
        max_attempts: Attempts per request.

    Raises:
        botocore.exceptions.BotoCoreError: The endpoint or region is invalid.
    """
    session = botocore.session.Session()
    # Ignore any AWS configuration files on this machine.
    for name in ("config_file", "credentials_file"):
        session.set_config_variable(name, os.devnull)
    client = session.create_client(
        "s3",
        region_name=region,
        endpoint_url=endpoint or None,
        aws_access_key_id=credentials.key_id,
        aws_secret_access_key=credentials.secret,
        aws_session_token=credentials.session,
        config=Config(
            signature_version="s3v4",
            user_agent="Gatehouse",
            ignore_configured_endpoint_urls=True,
            retries={"mode": "standard", "total_max_attempts": max_attempts},
            # Stores other than AWS rarely have a host name per bucket.
            s3={"addressing_style": "path" if endpoint else "auto"},
            # Gatehouse sends and compares its own checksums. Older stores reject the newer
            # algorithms.
            request_checksum_calculation="when_required",
            response_checksum_validation="when_required",
        ),
    )

    def carry(request: AWSPreparedRequest, **_: Any) -> AWSResponse:
        return _send_request(request, ca_file)

    client.meta.events.register("before-send.s3", carry)
    return client


def read_s3_credentials(file: str) -> Credentials:
    """Read the ``[default]`` profile of an AWS credentials file.

    The file is read for each checkpoint, so rotating credentials needs no restart.

    Raises:
        NotKept: The file is missing or incomplete.
    """
    if not file:
        raise NotKept(
            "CHECKPOINT_S3_CREDENTIALS_FILE is not set. Set it to the path of an AWS credentials file."
        )
    parser = configparser.ConfigParser(interpolation=None, default_section="")
    try:
        parser.read_string(Path(file).read_text(encoding="utf-8"))
        section = parser[_SECTION]
        return Credentials(section[_KEY_ID], section[_SECRET], section.get(_SESSION))
    except OSError as error:
        raise NotKept(f"Cannot read {file}: {error.strerror}.") from error
    except (configparser.Error, KeyError, UnicodeError):
        # Drop the original error, which may contain the secret.
        raise NotKept(
            f"{file} contains no valid credentials. Add [{_SECTION}], {_KEY_ID} = … and {_SECRET} "
            "= …, each on its own line."
        ) from None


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
    content = body if isinstance(body, bytes) else body.read()
    try:
        response = send(request.method, request.url, content, headers, ca_file=ca_file)
    except OutboundHostUnavailable as error:
        raise StoreUnavailable(sentence=error.message) from error
    return AWSResponse(request.url, response.status, response.headers, _RawBody(response.content))
