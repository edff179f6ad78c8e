"""Requests for Kubernetes objects of any kind, by API path."""

from http import HTTPStatus
from typing import Any, Self

from urllib3.exceptions import HTTPError

from deployments.clients import responses
from deployments.clients.api_server import (
    JSON_CONTENT_TYPE,
    KubernetesApiClient,
    KubernetesObject,
)
from deployments.clients.cluster import Cluster, ClusterRejected, WorkloadMissing


class ObjectClient(KubernetesApiClient):
    """Reads and writes objects as JSON. It raises only ``ClusterError``."""

    @classmethod
    def from_cluster(cls, cluster: Cluster) -> Self:
        """Return a client that shares the cluster client's credentials and connections."""
        if not isinstance(cluster, KubernetesApiClient):
            raise ClusterRejected("The configured cluster client supports only workloads.")
        return cls(cluster._api, read_seconds=cluster._read_seconds)  # noqa: SLF001 -- our base class

    def get(self, path: str, *, about: str) -> KubernetesObject | None:
        """Return the object, or None if it does not exist."""
        try:
            return self._request("GET", path, about=about)
        except WorkloadMissing:
            return None

    def find(self, path: str, selector: str) -> list[KubernetesObject]:
        """Return the objects of a collection that match a label selector."""
        return list(self._list(path, [("labelSelector", selector)]))

    def write(
        self,
        method: str,
        path: str,
        body: KubernetesObject,
        *,
        about: str,
        content_type: str = JSON_CONTENT_TYPE,
        **query: str,
    ) -> tuple[str, ...]:
        """Send a write request and return the server's warnings."""
        _, warnings = self._request_with_warnings(
            method,
            path,
            about=about,
            body=body,
            content_type=content_type,
            query=list(query.items()),
        )
        return responses.parse_warnings(warnings)

    def exchange(
        self, method: str, url: str, headers: dict[str, str], body: bytes, *, about: str
    ) -> KubernetesObject:
        """Send a request with its own media types, and return the JSON response."""
        response = self.forward(method, url, headers, body, read_seconds=self._read_seconds)
        try:
            text = response.read().decode("utf-8", "replace")
        except HTTPError as error:
            raise responses.build_connection_error(self._host, error) from error
        if response.status >= HTTPStatus.MULTIPLE_CHOICES:
            raise responses.build_status_error(self._host, response.status, text, about)
        return self._parse_json(text)

    def forward(
        self, method: str, url: str, headers: dict[str, str], body: bytes, *, read_seconds: float
    ) -> Any:
        """Send another client's request with our credentials. Return urllib3's unread response.

        Args:
            url: the encoded path and query.
        """

        def send(authorized: dict[str, str]) -> Any:
            return self._api.rest_client.pool_manager.request(
                method,
                f"{self._host}{url}",
                headers=authorized,
                body=body or None,
                timeout=read_seconds,
                preload_content=False,
                redirect=False,
            )

        try:
            return self._send_authorized(send, headers)
        except HTTPError as error:
            raise responses.build_connection_error(self._host, error) from error
