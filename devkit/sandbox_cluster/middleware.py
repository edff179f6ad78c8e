"""ASGI middleware for token authentication and request faults."""

import asyncio
import hmac
import json
from http import HTTPStatus
from typing import Any

from starlette.types import ASGIApp, Receive, Scope, Send

from devkit.sandbox_cluster import errors
from devkit.sandbox_cluster.errors import StatusError
from devkit.sandbox_cluster.faults import Fault, FaultRegistry

PUBLIC_PATHS = frozenset({"/livez", "/readyz", "/healthz", "/version", "/version/"})
"""Paths that need no authentication, as on a real API server."""
HANG_SECONDS = 300.0
"""How long a ``hang`` fault holds a request."""
_REASONS = {
    HTTPStatus.UNAUTHORIZED: "Unauthorized",
    HTTPStatus.FORBIDDEN: "Forbidden",
    HTTPStatus.TOO_MANY_REQUESTS: "TooManyRequests",
    HTTPStatus.INTERNAL_SERVER_ERROR: "InternalError",
    HTTPStatus.SERVICE_UNAVAILABLE: "ServiceUnavailable",
    HTTPStatus.GATEWAY_TIMEOUT: "Timeout",
}


class SandboxMiddleware:
    """Check the bearer token and apply request faults before calling the API."""

    def __init__(self, inner: ASGIApp, faults: FaultRegistry, token: str) -> None:
        self._inner = inner
        self._faults = faults
        self._token = token

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] != "http":
            await self._inner(scope, receive, send)
            return
        path = scope["path"]
        if path not in PUBLIC_PATHS and not self._is_authenticated(scope):
            await _send_error(send, errors.unauthorized())
            return
        # Faults never affect the admin API, because it is needed to remove them.
        is_admin = path.startswith("/sandbox/")
        fault = None if is_admin else self._faults.consume_for_request(scope["method"], path)
        if fault is None or not await self._apply_fault(fault, send):
            await self._inner(scope, receive, send)

    def _is_authenticated(self, scope: Scope) -> bool:
        if not self._token:
            return True
        authorization = dict(scope["headers"]).get(b"authorization", b"")
        return hmac.compare_digest(authorization, b"Bearer " + self._token.encode())

    async def _apply_fault(self, fault: Fault, send: Send) -> bool:
        """Apply a fault to a request and return whether the fault ended the request."""
        if fault.kind == "slow":
            await asyncio.sleep(fault.delay)
            return False
        if fault.kind == "hang":
            await asyncio.sleep(HANG_SECONDS)
        elif fault.kind == "close":
            # Send less than Content-Length promises, which makes the server close the connection.
            await _start_response(send, HTTPStatus.OK, 1_000)
            await send({"type": "http.response.body", "body": b"{", "more_body": True})
        else:
            message = fault.message or "injected sandbox fault"
            reason = _REASONS.get(HTTPStatus(fault.status), "InternalError")
            await _send_error(send, StatusError(fault.status, reason, message))
        return True


async def _send_error(send: Send, error: StatusError) -> None:
    body = json.dumps(error.as_json()).encode()
    await _start_response(send, error.code, len(body))
    await send({"type": "http.response.body", "body": body})


async def _start_response(send: Send, status: int, length: int) -> None:
    headers: list[Any] = [
        (b"content-type", b"application/json"),
        (b"content-length", str(length).encode()),
    ]
    await send({"type": "http.response.start", "status": status, "headers": headers})
