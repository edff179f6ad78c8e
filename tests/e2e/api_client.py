"""A minimal REST API client that uses only HTTP and a token, like a CI pipeline."""

from typing import Any

import httpx


class ApiClient:
    """An API client authenticated with one token. Asserts each response's status code."""

    def __init__(self, server: str, token: str) -> None:
        self.http = httpx.Client(
            base_url=f"{server}/api/v1/",
            headers={"Authorization": f"Bearer {token}"},
            timeout=40,
            # Below gunicorn's two seconds, so that no request races with the server closing the connection.
            limits=httpx.Limits(keepalive_expiry=0.5),
        )

    def get(self, path: str, status: int = 200, **query: Any) -> Any:
        return self._checked(self.http.get(path, params=query), status)

    def post(self, path: str, body: Any = None, status: int = 201, **kwargs: Any) -> Any:
        return self._checked(self.http.post(path, json=body, **kwargs), status)

    def put(self, path: str, body: Any, status: int = 200) -> Any:
        return self._checked(self.http.put(path, json=body), status)

    def upload(self, path: str, kind: str, content: bytes, status: int = 201) -> Any:
        files = {"file": (f"{kind}.bin", content)}
        return self._checked(self.http.post(path, data={"kind": kind}, files=files), status)

    @staticmethod
    def _checked(response: httpx.Response, status: int) -> Any:
        assert response.status_code == status, (
            f"{response.request.method} {response.request.url} → {response.status_code}: {response.text}"
        )
        return response.json() if response.content else None
