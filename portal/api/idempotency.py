"""``Idempotency-Key`` support: a repeated POST runs once and gets the same response.

This is middleware so that it covers every POST. The view's changes and the stored response share
one transaction, so a crash leaves both or neither. Error responses change nothing and are not
stored.
"""

import re
from collections.abc import Callable
from http import HTTPStatus
from typing import Final

from django.db import InterfaceError, OperationalError, connection, transaction
from django.http import HttpRequest, HttpResponse
from rest_framework.exceptions import APIException

from catalog.api.authentication import TokenAuthentication
from catalog.models import User
from portal.api import body_buffering, errors, idempotency_store

IDEMPOTENCY_KEY_HEADER: Final = "Idempotency-Key"
KEY_PATTERN: Final = re.compile(r"[\x21-\x7e]{1,255}")
INFRASTRUCTURE_ERRORS: Final = (OperationalError, InterfaceError, OSError)


class IdempotencyMiddleware:
    """Handle the ``Idempotency-Key`` header on POST requests under /api/."""

    def __init__(self, get_response: Callable[[HttpRequest], HttpResponse]) -> None:
        self.get_response = get_response

    def __call__(self, request: HttpRequest) -> HttpResponse:
        """Process the request, or replay its stored response."""
        key = request.headers.get(IDEMPOTENCY_KEY_HEADER)
        if key is None or request.method != "POST" or not request.path.startswith("/api/"):
            return self.get_response(request)
        if not KEY_PATTERN.fullmatch(key):
            message = f"{IDEMPOTENCY_KEY_HEADER} must be 1 to 255 visible ASCII characters."
            return errors.build_problem_response(
                400, "invalid", message, fields={IDEMPOTENCY_KEY_HEADER: [message]}
            )
        try:
            account = authenticate_request(request)
            if account is None:
                return self.get_response(request)  # The view rejects it.
            return self._process_once(request, key, account)
        except INFRASTRUCTURE_ERRORS as error:  # Views handle their own failures.
            if (problem := errors.build_outage_problem(error)) is None:
                raise
            return errors.render_problem(problem)

    def _process_once(self, request: HttpRequest, key: str, account: User) -> HttpResponse:
        with body_buffering.buffer_and_hash_body(request) as digest:
            call = idempotency_store.IdempotentRequest(
                account.pk, key, request.get_full_path()[:2000], digest
            )
            return run_in_one_transaction(lambda: self._process_or_replay(request, call))

    def _process_or_replay(
        self, request: HttpRequest, call: idempotency_store.IdempotentRequest
    ) -> HttpResponse:
        if not idempotency_store.try_lock_idempotency_key(call):
            return _build_in_progress_response()
        if row := idempotency_store.find_idempotent_response(call):
            return (
                idempotency_store.replay_idempotent_response(row)
                if idempotency_store.matches_request(row, call)
                else _build_reused_key_response()
            )
        response = self.get_response(request)
        if response.status_code < HTTPStatus.BAD_REQUEST and not response.streaming:
            idempotency_store.save_idempotent_response(call, response)
        return response


def run_in_one_transaction(handler: Callable[[], HttpResponse]) -> HttpResponse:
    """Run the view's transactions as one, and roll it back on a server error.

    With autocommit off, Django turns the outermost atomic blocks into savepoints, including durable
    ones.
    """
    if connection.in_atomic_block:  # Inside a test transaction.
        return handler()
    try:
        transaction.set_autocommit(False)
        response = handler()
        if response.status_code < HTTPStatus.INTERNAL_SERVER_ERROR and not _is_transaction_broken():
            transaction.commit()
            transaction.set_autocommit(True)  # Runs the on_commit callbacks.
            return response
    except BaseException:  # Includes shutdown, so no partial work reaches the next request.
        _abort_transaction()
        raise
    _abort_transaction()
    return response


def _is_transaction_broken() -> bool:
    """Return whether a database error occurred, in which case Django leaves the block open."""
    return connection.needs_rollback or connection.in_atomic_block


def _abort_transaction() -> None:
    """Roll back by closing the connection. The next query opens a new one."""
    connection.in_atomic_block = connection.closed_in_transaction = False
    connection.close()


def authenticate_request(request: HttpRequest) -> User | None:
    """Return the user identified by token or session, or None if authentication fails."""
    try:
        credentials = TokenAuthentication().authenticate(request)
    except APIException:
        return None
    if credentials is not None:
        return credentials[0]
    user = getattr(request, "user", None)
    return user if isinstance(user, User) and user.is_active else None


def _build_reused_key_response() -> HttpResponse:
    return errors.build_problem_response(
        HTTPStatus.UNPROCESSABLE_ENTITY,
        "idempotency_key_reused",
        f"This {IDEMPOTENCY_KEY_HEADER} was already used with a different path or body. Use a "
        "new key for each new request.",
    )


def _build_in_progress_response() -> HttpResponse:
    response = errors.build_problem_response(
        HTTPStatus.CONFLICT,
        "still_in_progress",
        "A request with this key is still in progress. Retry in one second.",
    )
    response["Retry-After"] = "1"
    return response
