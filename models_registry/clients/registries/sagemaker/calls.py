"""AWS calls that raise registry errors."""

import re
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, Final

from common.aws import AwsError, convert_errors
from models_registry.clients.base import (
    CredentialsRejected,
    RegistryObjectNotVisible,
    RegistryRejected,
    RegistryUnavailable,
)
from models_registry.clients.per_model import MAX_PAGES

KEY_ERROR_CODES: Final = frozenset(
    {
        "ExpiredToken",
        "ExpiredTokenException",
        "InvalidAccessKeyId",
        "InvalidSignatureException",
        "InvalidToken",
        "RequestTimeTooSkewed",
        "SignatureDoesNotMatch",
        "TokenRefreshRequired",
        "UnrecognizedClientException",
    }
)
"""They concern the key or its signature, and say nothing about the requested object."""


class Missing(RegistryObjectNotVisible):
    """AWS confirmed that the resource does not exist."""


@contextmanager
def registry_errors() -> Iterator[None]:
    """Raise AWS errors as registry errors."""
    try:
        with convert_errors():
            yield
    except AwsError as error:
        if error.is_transient:
            raise RegistryUnavailable(error.message) from error
        if error.code in KEY_ERROR_CODES:
            raise CredentialsRejected(error.message) from error
        # SageMaker has no error code for a missing group or package.
        is_missing = error.code.startswith("Validation") and re.search(
            "does not exist|not found", error.message
        )
        raise (Missing if is_missing else RegistryRejected)(error.message) from error


def paginate(client: Any, operation: str, key: str, **params: Any) -> Iterator[dict[str, Any]]:
    """Yield the rows under ``key`` of every page."""
    with registry_errors():
        for number, page in enumerate(client.get_paginator(operation).paginate(**params)):
            yield from page.get(key, [])
            if number > MAX_PAGES:
                raise RegistryUnavailable("AWS pagination does not terminate.")
