"""Low-level requests to a Kubernetes API server: get, paginated list and server-side apply.

Use one client per cluster and process, because its connection pool and TLS context are expensive to
create.
"""

import json
from collections.abc import Callable, Iterator
from datetime import UTC, datetime
from email.utils import parsedate_to_datetime
from http import HTTPStatus
from typing import TYPE_CHECKING, Any

from urllib3.exceptions import HTTPError

from deployments.clients import cluster_objects, manifests, responses
from deployments.clients.cluster import FIELD_MANAGER, ClusterRejected, ClusterUnavailable, Workload
from deployments.clients.connection import CONNECT_TIMEOUT_SECONDS, READ_TIMEOUT_SECONDS
from deployments.clients.credential_plugin import CredentialPlugin
from deployments.clients.workload_kinds import WORKLOAD_BEHAVIORS

if TYPE_CHECKING:
    from kubernetes.client import ApiClient

KubernetesObject = dict[str, Any]

APPLY_CONTENT_TYPE = "application/apply-patch+yaml"
JSON_CONTENT_TYPE = "application/json"
PAGE_SIZE = 500
"""Objects per page of a list."""


class HandshakeError(Exception):
    """The TLS handshake with the API server failed."""


class KubernetesApiClient:
    """Base class with the HTTP operations that the cluster clients share."""

    def __init__(self, api: "ApiClient", *, read_seconds: float = READ_TIMEOUT_SECONDS) -> None:
        self._api = api
        self._read_seconds = read_seconds
        self._host: str = api.configuration.host
        self._now = datetime.now(UTC)

    def __repr__(self) -> str:
        return f"KubernetesCluster({self._host!r})"

    def _get_object(self, workload: Workload) -> KubernetesObject:
        return self._request("GET", manifests.get_workload_path(workload), about=str(workload))

    def _apply(
        self, workload: Workload, body: KubernetesObject, *, dry_run: bool, force: bool
    ) -> tuple[KubernetesObject, tuple[str, ...]]:
        """Apply the manifest, and return the resulting object and the server's warnings."""
        query = [("fieldManager", FIELD_MANAGER), ("force", "true" if force else "false")]
        if dry_run:
            query.append(("dryRun", "All"))
        path = manifests.get_workload_path(workload)
        applied, warnings = self._request_with_warnings(
            "PATCH",
            path,
            query=query,
            body=body,
            content_type=APPLY_CONTENT_TYPE,
            about=str(workload),
        )
        return applied, responses.parse_warnings(warnings)

    def _list_pods(
        self, live: KubernetesObject, workload: Workload
    ) -> tuple[list[KubernetesObject], list[KubernetesObject]]:
        """Return all of a workload's pods, and the pods of its current revision."""
        kind = WORKLOAD_BEHAVIORS.get(workload.kind)
        if kind is not None and not kind.runs_always:
            return [], []
        selector = [("labelSelector", cluster_objects.format_label_selector(live))]
        namespace_path = f"namespaces/{workload.namespace}"
        if kind is not None and not kind.has_replica_sets:
            owned_pods = cluster_objects.filter_owned_by(
                self._list(f"/api/v1/{namespace_path}/pods", selector), [live]
            )
            return owned_pods, [pod for pod in owned_pods if kind.is_new and kind.is_new(pod, live)]
        replica_sets = list(self._list(f"/apis/apps/v1/{namespace_path}/replicasets", selector))
        owned = cluster_objects.filter_owned_by(replica_sets, [live])
        pods = cluster_objects.filter_owned_by(
            self._list(f"/api/v1/{namespace_path}/pods", selector), owned
        )
        if kind is not None and kind.is_new is not None:
            return pods, [pod for pod in pods if kind.is_new(pod, live)]
        current = cluster_objects.find_current_replica_set(live, owned)
        return pods, cluster_objects.filter_owned_by(pods, [current] if current else [])

    def _list(
        self, path: str, query: list[tuple[str, str]] | None = None
    ) -> Iterator[KubernetesObject]:
        """Yield the items of every page.

        An expired continue token raises an error; the list is not restarted.
        """
        continue_token = ""
        while True:
            paged = [*(query or []), ("limit", str(PAGE_SIZE))]
            if continue_token:
                paged.append(("continue", continue_token))
            page = self._request("GET", path, query=paged, about=path)
            yield from page.get("items") or []
            continue_token = (page.get("metadata") or {}).get("continue") or ""
            if not continue_token:
                return

    def _request(self, method: str, path: str, *, about: str, **options: Any) -> KubernetesObject:
        return self._request_with_warnings(method, path, about=about, **options)[0]

    def _request_with_warnings(
        self,
        method: str,
        path: str,
        *,
        about: str,
        query: list[tuple[str, str]] | None = None,
        body: KubernetesObject | None = None,
        content_type: str = JSON_CONTENT_TYPE,
    ) -> tuple[KubernetesObject, str]:
        """Send a request, and return the parsed body and its ``Warning`` headers."""
        try:
            response = self._send(method, path, query=query, body=body, content_type=content_type)
            raw = response.read()
        except HTTPError as error:
            raise responses.build_connection_error(self._host, error) from error
        except HandshakeError as error:
            raise ClusterRejected(str(error)) from error
        self._record_server_time(response.getheader("date"))
        text = (raw or b"").decode("utf-8", "replace")
        if not 200 <= response.status < 300:  # noqa: PLR2004 -- the statuses of success
            raise responses.build_status_error(self._host, response.status, text, about)
        return self._parse_json(text), response.getheader("warning") or ""

    def _parse_json(self, text: str) -> KubernetesObject:
        try:
            payload = json.loads(text)
        except ValueError as error:
            raise ClusterUnavailable(
                f"{self._host} returned a response that is not JSON. Check that it is the "
                "Kubernetes API server."
            ) from error
        if not isinstance(payload, dict):
            raise ClusterUnavailable(f"{self._host} returned JSON that is not an object.")
        return payload

    def _send(
        self,
        method: str,
        path: str,
        *,
        query: list[tuple[str, str]] | None = None,
        body: KubernetesObject | None = None,
        content_type: str = JSON_CONTENT_TYPE,
        read_seconds: float | None = None,
    ) -> Any:
        from kubernetes.client import ApiException  # noqa: PLC0415 -- slow to import

        headers = {"Accept": JSON_CONTENT_TYPE}
        if body is not None:
            headers["Content-Type"] = content_type
        timeout = (CONNECT_TIMEOUT_SECONDS, read_seconds or self._read_seconds)

        def send(authorized: dict[str, str]) -> Any:
            request = self._api.param_serialize(
                method, path, query_params=list(query or []), header_params=authorized, body=body
            )
            return self._api.call_api(*request, _request_timeout=timeout)

        try:
            return self._send_authorized(send, headers)
        except ApiException as error:
            raise HandshakeError(
                f"Could not connect to the cluster at {self._host}: {error.reason}"
            ) from error

    def _send_authorized(
        self, send: Callable[[dict[str, str]], Any], headers: dict[str, str]
    ) -> Any:
        """Add the credentials. After a 401, retry once if the exec plugin has another token."""
        authorized = self._authorize(headers)
        response = send(authorized)
        plugin = self._api.configuration.refresh_api_key_hook
        if (
            response.status != HTTPStatus.UNAUTHORIZED
            or not isinstance(plugin, CredentialPlugin)
            or not plugin.replace_token(authorized["authorization"])
        ):
            return response
        response.read()  # releases the connection
        return send(self._authorize(headers))

    def _authorize(self, headers: dict[str, str]) -> dict[str, str]:
        _, _, authorized, _, _ = self._api.param_serialize(
            "GET", "/", header_params=dict(headers), auth_settings=["BearerToken"]
        )
        return dict(authorized)

    def _record_server_time(self, date: str | None) -> None:
        """Store the server's time, so that pod ages are measured by the cluster's clock."""
        self._now = parsedate_to_datetime(date) if date else datetime.now(UTC)
