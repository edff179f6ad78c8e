"""Track the expiry of mounted certificates and cluster tokens.

Only workers can read the files, so results are cached.
"""

from base64 import b64decode
from collections.abc import Iterator
from contextlib import suppress
from datetime import UTC, datetime
from pathlib import Path
from typing import Final, NamedTuple

import yaml
from django.conf import settings
from django.core.cache import cache

from common.credential_expiry import read_certificate_expiry, read_token_time

_CERTIFICATE_SETTINGS: Final = (
    "KUBERNETES_CREDENTIALS_DIR",
    "STREAMING_SECRETS_DIR",
    "MLFLOW_CA_FILE",
    "CHECKPOINT_S3_CA_FILE",
    "TIMESTAMP_ROOTS_FILE",
)
_KUBECONFIG_FIELDS: Final = (
    ("clusters", "cluster", "certificate-authority-data"),
    ("users", "user", "client-certificate-data"),
    ("users", "user", "token"),
)
"""https://kubernetes.io/docs/reference/config-api/kubeconfig.v1/"""
_MAX_FILE_BYTES: Final = 1024 * 1024
_CACHE_KEY: Final = "certificates"
_TOKENS_CACHE_KEY: Final = "cluster-tokens"
_REFRESH_SECONDS: Final = 300
_RENEWAL_MARGIN: Final = 0.1


class TokenExpiry(NamedTuple):
    """When a token expires, and whether it was read in the last tenth of its lifetime."""

    at: datetime
    is_overdue: bool


def refresh_certificate_expiry() -> None:
    """Read and cache the expiry dates, at most once per refresh interval."""
    if cache.add(f"{_CACHE_KEY}:read", 1, _REFRESH_SECONDS):
        files = list(_read_mounted_files())
        for key, read in (
            (_CACHE_KEY, read_certificate_expiry),
            (_TOKENS_CACHE_KEY, _get_token_expiry),
        ):
            found = {name: expiry for name, content in files if (expiry := read(content))}
            cache.set(key, found, 3 * _REFRESH_SECONDS)


def get_certificate_expiry() -> dict[str, datetime] | None:
    """Return the expiry dates by certificate location, or None if no recent result is cached."""
    expiry_dates: dict[str, datetime] | None = cache.get(_CACHE_KEY)
    return expiry_dates


def get_token_expiry() -> dict[str, TokenExpiry]:
    """Return the tokens that state their expiry, by location."""
    return dict(cache.get(_TOKENS_CACHE_KEY, {}))


def _read_mounted_files() -> Iterator[tuple[str, bytes]]:
    for setting in _CERTIFICATE_SETTINGS:
        if not (value := getattr(settings, setting)):
            continue
        location = Path(value)
        for path in sorted(location.glob("*")) if location.is_dir() else [location]:
            with suppress(OSError):  # The code that uses the file reports read errors.
                if path.is_file() and path.stat().st_size <= _MAX_FILE_BYTES:
                    name, content = f"{path.name} ({setting})", path.read_bytes()
                    yield name, content
                    yield from _extract_from_kubeconfig(name, content)


def _extract_from_kubeconfig(name: str, content: bytes) -> Iterator[tuple[str, bytes]]:
    if b"-data" not in content and b"token" not in content:
        return
    with suppress(
        yaml.YAMLError, AttributeError, KeyError, TypeError, ValueError
    ):  # Not a kubeconfig.
        document = yaml.safe_load(content)
        for entries, kind, field in _KUBECONFIG_FIELDS:
            for entry in document.get(entries) or ():
                if encoded := (entry[kind] or {}).get(field):
                    value = b64decode(encoded) if field.endswith("-data") else encoded.encode()
                    yield f"{name}, {kind} {entry['name']}", value


def _get_token_expiry(content: bytes) -> TokenExpiry | None:
    expires_at = read_token_time(content, "exp")
    if expires_at is None:
        return None
    lifetime = expires_at - (read_token_time(content, "iat") or datetime.fromtimestamp(0, UTC))
    return TokenExpiry(expires_at, expires_at - datetime.now(UTC) < lifetime * _RENEWAL_MARGIN)
