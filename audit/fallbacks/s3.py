"""The S3 client for checkpoints, which reads its credentials from one file."""

import configparser
from pathlib import Path
from typing import Any, Final

from audit.fallbacks.port import NotKept
from common.aws import Credentials, create_client

MAX_ATTEMPTS: Final = 3
"""Attempts per request before the store is considered unavailable."""
_SECTION: Final = "default"
_KEY_ID: Final = "aws_access_key_id"
_SECRET: Final = "aws_secret_access_key"  # noqa: S105 -- a configuration key, not a secret
_SESSION: Final = "aws_session_token"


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
    return create_client(
        "s3",
        region=region,
        credentials=credentials,
        endpoint=endpoint,
        ca_file=ca_file,
        max_attempts=max_attempts,
        signature_version="s3v4",
        # Stores other than AWS rarely have a host name per bucket.
        s3={"addressing_style": "path" if endpoint else "auto"},
        # Gatehouse sends and compares its own checksums. Older stores reject the newer algorithms.
        request_checksum_calculation="when_required",
        response_checksum_validation="when_required",
    )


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
    except configparser.Error, KeyError, UnicodeError:
        # Drop the original error, which may contain the secret.
        raise NotKept(
            f"{file} contains no valid credentials. Add [{_SECTION}], {_KEY_ID} = … and {_SECRET} "
            "= …, each on its own line."
        ) from None
