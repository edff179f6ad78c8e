"""The configuration of a streaming destination and its validation."""

import re
from dataclasses import asdict, dataclass, fields, replace
from typing import Any, Final, Self

from audit.streaming.errors import StreamingError
from audit.streaming.models import (
    CONFIGURABLE_FIELDS,
    BodyLayout,
    Destination,
    DestinationKind,
    RecordFormat,
)
from audit.streaming.transports.syslog import DEFAULT_SYSLOG_PORT
from common.http.guard import OutboundRequestBlocked, check_url
from common.http.webhook_signing import SECRET_NAME_PATTERN

MAX_NAME_LENGTH: Final = 63
MAX_URL_LENGTH: Final = 500
_NAME_PATTERN: Final = re.compile(r"[a-z0-9][a-z0-9-]*")
_FILE_NAME_PATTERN: Final = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,92}\.jsonl")
_HOST_PATTERN: Final = re.compile(r"[A-Za-z0-9._-]{1,253}|[0-9A-Fa-f:.]{2,45}")
_MAX_PORT: Final = 65_535
_FIELDS_BY_KIND: Final = {
    DestinationKind.WEBHOOK: {"layout", "url", "signing_secret", "authorization_secret"},
    DestinationKind.SYSLOG: {"host", "port", "ca_file", "certificate_file", "key_file"},
    DestinationKind.FILE: {"file_name"},
}
_COMMON_FIELDS: Final = {"name", "kind", "format"}
SECRET_FILE_FIELDS: Final = {
    "signing_secret": "secret",
    "authorization_secret": "secret",
    "ca_file": "certificate",
    "certificate_file": "certificate",
    "key_file": "key",
}


@dataclass(frozen=True)
class DestinationSpec:
    """A destination's configuration. Secrets and certificates are file names, never contents."""

    name: str
    kind: str
    format: str = RecordFormat.GATEHOUSE
    layout: str = BodyLayout.MESSAGE
    url: str = ""
    host: str = ""
    port: int | None = None
    file_name: str = ""
    signing_secret: str = ""
    authorization_secret: str = ""
    ca_file: str = ""
    certificate_file: str = ""
    key_file: str = ""

    @classmethod
    def from_destination(cls, destination: Destination) -> Self:
        return cls(**{name: getattr(destination, name) for name in CONFIGURABLE_FIELDS})

    def with_changes(self, changes: dict[str, Any]) -> Self:
        """Return a copy with the given fields replaced, ignoring unknown fields."""
        field_names = {field.name for field in fields(self)}
        return replace(
            self, **{name: value for name, value in changes.items() if name in field_names}
        )

    @property
    def values(self) -> dict[str, Any]:
        """The fields as a dictionary."""
        return asdict(self)

    def validated(self) -> Self:
        """Validate the configuration and return it without the fields that its kind does not use.

        Raises:
            StreamingError: A field is invalid.
        """
        if not _NAME_PATTERN.fullmatch(self.name) or len(self.name) > MAX_NAME_LENGTH:
            raise StreamingError(
                f"Use at most {MAX_NAME_LENGTH} lowercase letters, digits and hyphens.",
                field="name",
            )
        for field, choices in (
            ("kind", DestinationKind), ("format", RecordFormat), ("layout", BodyLayout),
        ):  # fmt: skip
            if getattr(self, field) not in choices.values:
                raise StreamingError(f"Use one of {', '.join(choices.values)}.", field=field)
        used = _COMMON_FIELDS | _FIELDS_BY_KIND[DestinationKind(self.kind)]
        blank = type(self)(name=self.name, kind=self.kind)
        cleaned = blank.with_changes({name: getattr(self, name) for name in used})
        _CHECKS[DestinationKind(self.kind)](cleaned)
        for field, label in SECRET_FILE_FIELDS.items():
            file_name = getattr(cleaned, field)
            if file_name and not SECRET_NAME_PATTERN.fullmatch(file_name):
                raise StreamingError(
                    f"Enter the name of the {label} file in STREAMING_SECRETS_DIR, not its contents or path.",
                    field=field,
                )
        return (
            cleaned
            if cleaned.kind != DestinationKind.SYSLOG
            else cleaned.with_changes(_get_syslog_defaults(cleaned))
        )


def _get_syslog_defaults(spec: DestinationSpec) -> dict[str, Any]:
    return {"port": spec.port or DEFAULT_SYSLOG_PORT}


def _check_webhook(spec: DestinationSpec) -> None:
    if len(spec.url) > MAX_URL_LENGTH:
        raise StreamingError(f"Enter at most {MAX_URL_LENGTH} characters.", field="url")
    try:
        check_url(spec.url)
    except OutboundRequestBlocked as error:
        raise StreamingError(error.message, field="url") from error
    if "?" in spec.url or not spec.url.isascii() or not spec.url.isprintable():
        raise StreamingError(
            "Enter an ASCII URL without a query string. Put credentials in an authorization "
            "secret file, whose contents are sent as the Authorization header.",
            field="url",
        )
    if not spec.signing_secret:
        raise StreamingError(
            "Enter the name of the signing secret file. An operator must mount it in STREAMING_SECRETS_DIR.",
            field="signing_secret",
        )


def _check_syslog(spec: DestinationSpec) -> None:
    if not _HOST_PATTERN.fullmatch(spec.host):
        raise StreamingError("Enter a host name or IP address.", field="host")
    if spec.port is not None and not 0 < spec.port <= _MAX_PORT:
        raise StreamingError(f"Enter a port from 1 to {_MAX_PORT}.", field="port")
    if spec.key_file and not spec.certificate_file:
        raise StreamingError(
            "Enter the certificate file that belongs to the key file.", field="certificate_file"
        )


def _check_file(spec: DestinationSpec) -> None:
    if not _FILE_NAME_PATTERN.fullmatch(spec.file_name):
        raise StreamingError(
            "Enter a file name that ends in .jsonl, without a path, such as audit.jsonl. The "
            "file is created in STREAMING_ROOT.",
            field="file_name",
        )


_CHECKS: Final = {
    DestinationKind.WEBHOOK: _check_webhook,
    DestinationKind.SYSLOG: _check_syslog,
    DestinationKind.FILE: _check_file,
}
