"""When the certificates end that the operator has mounted. Only workers can read them."""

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

_SETTINGS: Final = (
    "KUBERNETES_CREDENTIALS_DIR",
    "STREAMING_SECRETS_DIR",
    "MLFLOW_CA_FILE",
    "CHECKPOINT_S3_CA_FILE",
    "TIMESTAMP_ROOTS_FILE",
)
_IN_KUBECONFIG: Final = (
    ("clusters", "cluster", "certificate-authority-data"),
    ("users", "user", "client-certificate-data"),
)
"""https://kubernetes.io/docs/reference/config-api/kubeconfig.v1/"""
_LARGEST: Final = 1024 * 1024
_KEY: Final = "certificates"
_READ_EVERY: Final = 300
"""Seconds."""


def note_certificates() -> None:
    """Read them, unless that was done in the last minutes."""
    if cache.add(f"{_KEY}:read", 1, _READ_EVERY):
        ends = {name: end for name, pem in _mounted() if (end := _end_of(pem))}
        cache.set(_KEY, ends, 3 * _READ_EVERY)


def noted_certificates() -> dict[str, datetime] | None:
    """Return their ends by where they are; None when no worker has read them lately."""
    ends: dict[str, datetime] | None = cache.get(_KEY)
    return ends


def _mounted() -> Iterator[tuple[str, bytes]]:
    for setting in _SETTINGS:
        if not (named := getattr(settings, setting)):
            continue
        place = Path(named)
        for path in sorted(place.glob("*")) if place.is_dir() else [place]:
            with suppress(OSError):  # whoever needs the file says that it cannot be read
                if path.is_file() and path.stat().st_size <= _LARGEST:
                    name, content = f"{path.name} ({setting})", path.read_bytes()
                    yield name, content
                    yield from _in_kubeconfig(name, content)


def _in_kubeconfig(name: str, content: bytes) -> Iterator[tuple[str, bytes]]:
    if b"-data" not in content:
        return
    with suppress(yaml.YAMLError, AttributeError, KeyError, TypeError, ValueError):  # it is none
        document = yaml.safe_load(content)
        for entries, kind, member in _IN_KUBECONFIG:
            for entry in document.get(entries) or ():
                if encoded := (entry[kind] or {}).get(member):
                    yield f"{name}, {kind} {entry['name']}", b64decode(encoded)


def _end_of(pem: bytes) -> datetime | None:
    """Return when a chain's first link ends, or the last of several authorities; None without any."""
    try:
        certificates = load_pem_x509_certificates(pem)
    except ValueError:
        return None
    ends = [each.not_valid_after_utc for each in certificates]
    is_chain = certificates[0].issuer != certificates[0].subject
    return min(ends) if is_chain else max(ends)
