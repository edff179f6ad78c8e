"""Call the endpoints of MLflow's REST API that share a path prefix."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from hashlib import blake2b
from typing import Any

from models_registry.clients.base import (
    RegistryObjectNotVisible,
    RegistryRejected,
    RegistryUnavailable,
)
from models_registry.clients.registries.mlflow.paging import ListPage, PageFetcher, iter_pages
from models_registry.clients.registries.mlflow.parsing import parse_json_object
from models_registry.clients.registries.mlflow.transport import Transport
from models_registry.clients.values import get_object_list, to_text


@dataclass(frozen=True)
class Api:
    transport: Transport
    prefix: str = "/api/2.0/mlflow"

    def get(self, endpoint: str, params: Mapping[str, Any]) -> dict[str, Any] | None:
        """Return the response, or None if the resource does not exist."""
        raw = self.transport.get(f"{self.prefix}/{endpoint}", params)
        return None if raw is None else parse_json_object(raw, endpoint)

    def get_object(
        self, endpoint: str, params: Mapping[str, Any], key: str
    ) -> dict[str, Any] | None:
        """Return the object under the response's key, or None if it does not exist."""
        document = self.get(endpoint, params)
        if document is None:
            return None
        found = document.get(key)
        if not isinstance(found, dict):
            name = key.replace("_", " ")
            raise RegistryUnavailable(f"MLflow's response does not contain a {name}.")
        return found

    def get_visible(
        self, endpoint: str, params: Mapping[str, Any], key: str
    ) -> dict[str, Any] | None:
        """Like ``get_object``, but also None if the account cannot see the object."""
        try:
            return self.get_object(endpoint, params, key)
        except RegistryObjectNotVisible:
            return None

    def iter_rows(
        self, endpoint: str, params: Mapping[str, Any], key: str, *, post: bool = False
    ) -> Iterator[dict[str, Any]]:
        """Yield the rows of every page of a list endpoint."""
        for page in iter_pages(self.build_page_fetcher(endpoint, params, post=post)):
            yield from get_object_list(page.document, key)

    def build_page_fetcher(
        self,
        endpoint: str,
        params: Mapping[str, Any],
        *,
        post: bool = False,
        missing_ok: bool = False,
    ) -> PageFetcher:
        """Return a function that fetches one page from a list endpoint."""
        send = self.transport.post if post else self.transport.get

        def ask(token: str) -> ListPage:
            page = {"page_token": token} if token else {}
            raw = send(f"{self.prefix}/{endpoint}", {**params, **page})
            if raw is None and missing_ok:
                return ListPage({}, "", "")
            if raw is None:
                raise RegistryRejected(f"MLflow does not support the endpoint {endpoint}.")
            document = parse_json_object(raw, endpoint)
            digest = blake2b(raw, digest_size=16).hexdigest()
            return ListPage(document, digest, to_text(document.get("next_page_token")))

        return ask

    def post(self, endpoint: str, body: Mapping[str, Any]) -> bool:
        """Return whether the resource exists."""
        return self.transport.post(f"{self.prefix}/{endpoint}", body) is not None

    def delete(self, endpoint: str, body: Mapping[str, Any]) -> None:
        self.transport.delete(f"{self.prefix}/{endpoint}", body)
