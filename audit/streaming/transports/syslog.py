"""Syslog over TLS: RFC 5424 messages with RFC 5425 octet counting.

Syslog has no acknowledgments, so a clean TLS shutdown after all data is written counts as one. If
the receiver disconnects or times out, the batch is sent again.
"""

import re
import selectors
import ssl
from contextlib import closing
from pathlib import Path
from typing import Final
from urllib.parse import urlsplit

from django.conf import settings

from audit.streaming.batches import get_checkpoint_records
from audit.streaming.errors import TransientDeliveryError
from audit.streaming.models import Destination
from audit.streaming.records import StreamingBatch, StreamingRecord
from common.http.guard import (
    CONNECT_TIMEOUT_SECONDS,
    READ_TIMEOUT_SECONDS,
    OutboundRequestError,
    open_connection,
)
from common.http.tls import create_ssl_context
from common.http.webhook_signing import SecretUnreadable, get_secret_path

DEFAULT_SYSLOG_PORT: Final = 6514
ACCEPT_TIMEOUT_SECONDS: Final = 1.0
_LOG_AUDIT: Final = 13  # facility "log audit"
_SEVERITY: Final = {"success": 6, "failure": 4, "denied": 4, "error": 3}
_NOT_PRINTABLE: Final = re.compile(r"[^\x21-\x7e]")
_MAX_MESSAGE_ID_LENGTH: Final = 32
_MAX_SEQUENCE_ID: Final = 2**31 - 1


class SyslogTransport:
    """Sends each batch over a new connection, followed by the latest checkpoint."""

    max_records = 500
    max_bytes = 1024 * 1024

    def send(self, destination: Destination, batch: StreamingBatch) -> None:
        records = [*batch.records, *get_checkpoint_records(batch, destination.format)]
        frames = b"".join(build_frame(record) for record in records)
        endpoint = f"{destination.host}:{destination.port}"
        try:
            context = _build_ssl_context(destination)
            port = destination.port or DEFAULT_SYSLOG_PORT
            with closing(open_connection(destination.host, port, CONNECT_TIMEOUT_SECONDS)) as tcp:
                tcp.settimeout(READ_TIMEOUT_SECONDS)
                with context.wrap_socket(tcp, server_hostname=destination.host) as tls:
                    _await_acceptance(tls)
                    tls.sendall(frames)
                    _shut_down(tls)
        except OutboundRequestError as error:
            raise TransientDeliveryError(error.message) from error
        except SecretUnreadable as error:
            raise TransientDeliveryError(
                f"{error} An operator must mount certificates as files in STREAMING_SECRETS_DIR."
            ) from error
        except ssl.SSLCertVerificationError as error:
            raise TransientDeliveryError(
                f"The certificate of {endpoint} is not trusted: {error.verify_message}."
            ) from error
        except (OSError, ValueError) as error:
            raise TransientDeliveryError(
                f"Cannot send records to {endpoint}: {_describe_error(error)}."
            ) from error


def build_frame(record: StreamingRecord) -> bytes:
    """Return a message framed as ``<octets> <message>`` (RFC 5425, 4.3)."""
    message = _build_message(record)
    return str(len(message)).encode() + b" " + message


def _build_message(record: StreamingRecord) -> bytes:
    """Return the RFC 5424 message: the header followed by the record, without a byte order mark."""
    priority = _LOG_AUDIT * 8 + _SEVERITY.get(record.outcome, 5)
    host = _NOT_PRINTABLE.sub("", urlsplit(settings.PUBLIC_URL).hostname or "-")[:255]
    message_id = _NOT_PRINTABLE.sub("", record.kind)[:_MAX_MESSAGE_ID_LENGTH] or "-"
    sequence = "-"
    if record.index is not None:
        # "meta" is an IANA-registered ID. Its counter starts at 1 and wraps around.
        sequence = f'[meta sequenceId="{record.index % _MAX_SEQUENCE_ID + 1}"]'
    header = f"<{priority}>1 {record.at} {host} gatehouse - {message_id} {sequence} "
    return header.encode() + record.line


def _build_ssl_context(destination: Destination) -> ssl.SSLContext:
    directory = settings.STREAMING_SECRETS_DIR
    context = create_ssl_context(
        destination.ca_file and _get_secret_path(directory, destination.ca_file)
    )
    context.minimum_version = ssl.TLSVersion.TLSv1_2
    if destination.certificate_file:
        key = destination.key_file
        # An empty password keeps an encrypted key from prompting on the terminal.
        context.load_cert_chain(
            _get_secret_path(directory, destination.certificate_file),
            _get_secret_path(directory, key) if key else None,
            password="",
        )
    return context


def _get_secret_path(directory: str, name: str) -> Path:
    path = get_secret_path(directory, name)
    if not path.is_file():
        raise SecretUnreadable(f"Cannot read the file {name}.")
    return path


def _await_acceptance(tls: ssl.SSLSocket) -> None:
    """Wait until the server has accepted the client certificate, or its absence.

    In TLS 1.3 the client's handshake ends before the server validates it. Session tickets signal
    acceptance. If the server sends none, the outcome is unknown.

    Raises:
        OSError: The server rejected the connection.
    """
    if tls.version() != "TLSv1.3":
        return
    with selectors.DefaultSelector() as selector:
        selector.register(tls, selectors.EVENT_READ)
        if not selector.select(ACCEPT_TIMEOUT_SECONDS):
            return
    tls.settimeout(0)
    try:
        if not tls.recv(1):
            raise ConnectionAbortedError("the server closed the connection immediately")
    except ssl.SSLWantReadError:
        return
    finally:
        tls.settimeout(READ_TIMEOUT_SECONDS)


def _shut_down(tls: ssl.SSLSocket) -> None:
    """Send close_notify and wait for the receiver to close the connection.

    Raises:
        OSError: The connection was reset or timed out.
    """
    try:
        tls.unwrap()
    except ssl.SSLEOFError:
        return  # closed cleanly, but not every server sends close_notify
    except ssl.SSLError as error:
        if error.reason != "APPLICATION_DATA_AFTER_CLOSE_NOTIFY":
            raise


def _describe_error(error: Exception) -> str:
    if isinstance(error, TimeoutError):
        return "the connection timed out"
    if isinstance(error, ssl.SSLError) and error.reason:
        return error.reason.lower().replace("_", " ")
    return (error.strerror if isinstance(error, OSError) else None) or str(error)
