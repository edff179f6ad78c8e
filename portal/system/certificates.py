"""Track the expiry of mounted certificates. Only workers can read the files, so results are cached."""

from base64 import b64decode
from collections.abc import Iterator
from contextlib import suppress
from datetime import datetime
from pathlib import Path
from typing import Final

import yaml
from cryptography.x509 import load_pem_x509_certificates
from django.conf import settings
from django.core.cache import cache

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
)
"""https://kubernetes.io/docs/reference/config-api/kubeconfig.v1/"""
_MAX_FILE_BYTES: Final = 1024 * 1024
_CACHE_KEY: Final = "certificates"
_REFRESH_SECONDS: Final = 300


def refresh_certificate_expiry() -> None:
    """Read and cache the expiry dates, at most once per refresh interval."""
    if cache.add(f"{_CACHE_KEY}:read", 1, _REFRESH_SECONDS):
        expiry_dates = {
            name: expires_at
            for name, pem in _read_mounted_files()
            if (expires_at := _get_expiry(pem))
        }
        cache.set(_CACHE_KEY, expiry_dates, 3 * _REFRESH_SECONDS)


def get_certificate_expiry() -> dict[str, datetime] | None:
    """Return the expiry dates by certificate location, or None if no recent result is cached."""
    expiry_dates: dict[str, datetime] | None = cache.get(_CACHE_KEY)
    return expiry_dates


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
    if b"-data" not in content:
        return
    with suppress(
        yaml.YAMLError, AttributeError, KeyError, TypeError, ValueError
    ):  # Not a kubeconfig.
        document = yaml.safe_load(content)
        for entries, kind, field in _KUBECONFIG_FIELDS:
            for entry in document.get(entries) or ():
                if encoded := (entry[kind] or {}).get(field):
                    yield f"{name}, {kind} {entry['name']}", b64decode(encoded)


def _get_expiry(pem: bytes) -> datetime | None:
    """Return a chain's earliest expiry or a CA bundle's latest, or None without certificates."""
    try:
        certificates = load_pem_x509_certificates(pem)
    except ValueError:
        return None
    expiry_dates = [certificate.not_valid_after_utc for certificate in certificates]
    is_chain = certificates[0].issuer != certificates[0].subject
    return min(expiry_dates) if is_chain else max(expiry_dates)
