"""The CAs that outgoing connections trust: the public CAs, the system's and EXTRA_CA_FILE."""

import functools
import hashlib
import os
import re
import ssl
import tempfile
from pathlib import Path
from typing import Final

import certifi
from django.conf import settings
from django.core.exceptions import ImproperlyConfigured

_CERTIFICATE: Final = re.compile(rb"-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----")


def check_ca_file(path: str) -> None:
    """Validate the value of EXTRA_CA_FILE.

    Raises:
        ImproperlyConfigured: The file is unreadable or contains no certificate.
    """
    try:
        if path:
            ssl.create_default_context(cafile=path)
    except OSError as error:  # includes SSLError
        raise ImproperlyConfigured(
            f"EXTRA_CA_FILE must be a readable file of PEM certificates. Cannot load {path}: {error}."
        ) from error


def create_ssl_context(ca_file: str | Path = "") -> ssl.SSLContext:
    """Return a new context that the caller may change. With ``ca_file``, it trusts only those CAs."""
    context = ssl.create_default_context(cafile=ca_file or None)
    # Python 3.13 sets this flag. It rejects CAs without a key usage extension, as older clusters have.
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    for path in () if ca_file else filter(None, (certifi.where(), settings.EXTRA_CA_FILE)):
        context.load_verify_locations(path)
    return context


def get_ssl_context() -> ssl.SSLContext:
    """Return the shared context. It is cached because loading it is slower than most requests."""
    return _get_ssl_context(settings.EXTRA_CA_FILE, ssl.get_default_verify_paths())


@functools.cache
def _get_ssl_context(*_cache_key: object) -> ssl.SSLContext:
    return create_ssl_context()


def get_ca_bundle(extra_file: str | None = None) -> str:
    """Return the path of one PEM file with all trusted CAs, for libraries that take no context.

    Args:
        extra_file: The value of EXTRA_CA_FILE, for a process without Django's settings.

    Raises:
        OSError: The file cannot be written to the temporary directory.
    """
    extra_file = settings.EXTRA_CA_FILE if extra_file is None else extra_file
    name, content = _build_bundle(extra_file, ssl.get_default_verify_paths())
    directory = Path(tempfile.gettempdir()) / f"gatehouse-ca-{os.geteuid()}"
    directory.mkdir(mode=0o700, exist_ok=True)
    if directory.lstat().st_uid != os.geteuid():
        raise PermissionError(f"{directory} belongs to another user. Remove it.")
    path = directory / name
    if not path.exists():
        with tempfile.NamedTemporaryFile(dir=directory, delete=False) as file:
            file.write(content)
        Path(file.name).replace(path)
    return str(path)


@functools.cache
def _build_bundle(extra_file: str, system: ssl.DefaultVerifyPaths) -> tuple[str, bytes]:
    """Return a file name derived from the bundle's content, and the content."""
    files = [Path(name) for name in (certifi.where(), system.cafile, extra_file) if name]
    if system.capath:
        files += sorted(path for path in Path(system.capath).glob("*.[0-9]") if path.is_file())
    certificates = (found for file in files for found in _CERTIFICATE.findall(file.read_bytes()))
    content = b"\n".join(dict.fromkeys(certificates)) + b"\n"
    return f"{hashlib.sha256(content).hexdigest()}.pem", content
