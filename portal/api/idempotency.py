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
from portal.api import answers, errors, spool

HEADER: Final = "Idempotency-Key"
KEY: Final = re.compile(r"[\x21-\x7e]{1,255}")
FAILURES: Final = (OperationalError, InterfaceError, OSError)


class IdempotencyMiddleware:
    """Handle the ``Idempotency-Key`` header on POST requests under /api/."""

    def __init__(self, get_response: Callable[[HttpRequest], HttpResponse]) -> None:
        self.get_response = get_response

    def __call__(self, request: HttpRequest) -> HttpResponse:
        """Process the request, or replay its stored response."""
        key = request.headers.get(HEADER)
        if key is None or request.method != "POST" or not request.path.startswith("/api/"):
            return self.get_response(request)
        if not KEY.fullmatch(key):
            message = f"{HEADER} must be 1 to 255 visible ASCII characters."
            return errors.response(400, "invalid", message, fields={HEADER: [message]})
        try:
            account = caller_of(request)
            if account is None:
                return self.get_response(request)  # The view rejects it.
            return self._once(request, key, account)
        except FAILURES as error:  # Views handle their own failures.
            if (problem := errors.of_failure(error)) is None:
                raise
            return errors.response_of(problem)

    def _once(self, request: HttpRequest, key: str, account: User) -> HttpResponse:
        with spool.read_once(request) as digest:
            call = answers.Call(account.pk, key, request.get_full_path()[:2000], digest)
            return in_one_transaction(lambda: self._answered(request, call))

    def _answered(self, request: HttpRequest, call: answers.Call) -> HttpResponse:
        if not answers.begin(call):
            return _busy()
        if row := answers.found(call):
            return answers.replay(row) if answers.is_of(row, call) else _reused()
        response = self.get_response(request)
        if response.status_code < HTTPStatus.BAD_REQUEST and not response.streaming:
            answers.keep(call, response)
        return response


def in_one_transaction(handler: Callable[[], HttpResponse]) -> HttpResponse:
    """Run the view's transactions as one, and roll it back on a server error.

    With autocommit off, Django turns the outermost atomic blocks into savepoints, including durable
    ones.
    """
    if connection.in_atomic_block:  # Inside a test transaction.
        return handler()
    try:
        transaction.set_autocommit(False)
        response = handler()
        if response.status_code < HTTPStatus.INTERNAL_SERVER_ERROR and not _is_broken():
            transaction.commit()
            transaction.set_autocommit(True)  # Runs the on_commit callbacks.
            return response
    except BaseException:  # Includes shutdown, so no partial work reaches the next request.
        _give_up()
        raise
    _give_up()
    return response


def _is_broken() -> bool:
    """Return whether a database error occurred, in which case Django leaves the block open."""
    return connection.needs_rollback or connection.in_atomic_block


def _give_up() -> None:
    """Roll back by closing the connection. The next query opens a new one."""
    connection.in_atomic_block = connection.closed_in_transaction = False
    connection.close()


def caller_of(request: HttpRequest) -> User | None:
    """Return the user identified by token or session, or None if authentication fails."""
    try:
        credentials = TokenAuthentication().authenticate(request)
    except APIException:
        return None
    if credentials is not None:
        return credentials[0]
    user = getattr(request, "user", None)
    return user if isinstance(user, User) and user.is_active else None


def _reused() -> HttpResponse:
    return errors.response(
        HTTPStatus.UNPROCESSABLE_ENTITY,
        "idempotency_key_reused",
        f"This {HEADER} was already used with a different path or body. Use a new key for each new request.",
    )


def _busy() -> HttpResponse:
    response = errors.response(
        HTTPStatus.CONFLICT,
        "still_in_progress",
        "A request with this key is still in progress. Retry in one second.",
    )
    response["Retry-After"] = "1"
    return response
