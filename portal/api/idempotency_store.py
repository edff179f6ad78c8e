"""Store, look up, replay and expire the responses to idempotent POST requests."""

from dataclasses import dataclass
from datetime import datetime, timedelta
from http import HTTPStatus
from typing import Any, Final

import orjson
from django.conf import settings
from django.db.models import QuerySet
from django.http import HttpResponse
from django.utils import timezone
from django.utils.crypto import salted_hmac

from common.db.compiled_query import compiled_query
from common.db.prepared_statements import run_prepared_statement
from portal.models import IdempotencyKey

IDEMPOTENCY_KEY_TTL: Final = timedelta(hours=24)
REPLAYED_HEADERS: Final = ("Content-Type", "Location", "ETag", "Retry-After")

# The lock holder processes the request. The lock is released with the transaction, even if the
# process is killed. If the host stops responding, PostgreSQL ends the session after the timeout.
_LOCK_SQL: Final = """
SELECT set_config('idle_in_transaction_session_timeout', '60s', true),
    pg_try_advisory_xact_lock(hashtextextended(%(key)s, %(account)s))
"""


@dataclass(frozen=True)
class IdempotentRequest:
    """The parts of a POST that identify it for idempotency."""

    account_id: int
    key: str
    path: str
    body_sha256: str

    def sign_body(self, secret_key: str) -> str:
        """Return the hash to store. It is keyed, because the body may contain a guessable secret."""
        return salted_hmac(
            "gatehouse.api.idempotency",
            f"{self.account_id} {self.key} {self.body_sha256}",
            secret=secret_key,
            algorithm="sha256",
        ).hexdigest()


def try_lock_idempotency_key(call: IdempotentRequest) -> bool:
    """Try to lock the key until the transaction ends. Return False if another request has it."""
    [(_, is_locked)] = run_prepared_statement(
        _LOCK_SQL, {"key": call.key, "account": call.account_id}
    )
    return bool(is_locked)


def find_idempotent_response(call: IdempotentRequest) -> IdempotencyKey | None:
    """Return the unexpired successful response stored under the key, if any."""
    rows = _load_response(call.account_id, call.key, timezone.now() - IDEMPOTENCY_KEY_TTL)
    return next(iter(rows), None)


@compiled_query()
def _load_response(account_id: int, key: str, since: datetime) -> QuerySet[IdempotencyKey]:
    return IdempotencyKey.objects.filter(
        account_id=account_id, key=key, claimed_at__gte=since, status__lt=HTTPStatus.BAD_REQUEST
    )


def matches_request(row: IdempotencyKey, call: IdempotentRequest) -> bool:
    """Return whether the stored response belongs to the same path and body."""
    signed = [call.sign_body(key) for key in (settings.SECRET_KEY, *settings.SECRET_KEY_FALLBACKS)]
    # Version 0.2.0 stores the plain hash.
    return row.path == call.path and row.body_sha256 in (*signed, call.body_sha256)


def save_idempotent_response(call: IdempotentRequest, response: HttpResponse) -> None:
    """Store the response in the same transaction as the changes it reports.

    If a response contains a secret, the view sets ``kept_instead`` to the document to store in its
    place.
    """
    replacement: Any = getattr(response, "kept_instead", None)
    row = IdempotencyKey(
        account_id=call.account_id,
        key=call.key,
        method="POST",
        path=call.path,
        body_sha256=call.sign_body(settings.SECRET_KEY),
        claimed_at=timezone.now(),
        status=response.status_code,
        headers={name: response[name] for name in REPLAYED_HEADERS if name in response},
        body=response.content if replacement is None else orjson.dumps(replacement),
    )
    # An expired response may still be stored under the key.
    IdempotencyKey.objects.bulk_create(
        [row],
        update_conflicts=True,
        unique_fields=["account", "key"],
        update_fields=["path", "body_sha256", "claimed_at", "status", "headers", "body"],
    )


def replay_idempotent_response(row: IdempotencyKey) -> HttpResponse:
    """Rebuild the stored response."""
    response = HttpResponse(bytes(row.body), status=row.status)
    for name, value in row.headers.items():
        response[name] = value
    response["Idempotency-Replayed"] = "true"
    return response


def delete_expired_idempotency_keys() -> int:
    """Delete keys older than 24 hours and return how many were deleted."""
    deleted, _ = IdempotencyKey.objects.filter(
        claimed_at__lt=timezone.now() - IDEMPOTENCY_KEY_TTL
    ).delete()
    return deleted
