"""HTTP routes of the API server: discovery and the verbs for every resource."""

import logging
from collections.abc import Awaitable, Callable
from http import HTTPStatus
from typing import Any

from starlette.applications import Starlette
from starlette.requests import Request
from starlette.responses import JSONResponse, PlainTextResponse, Response, StreamingResponse
from starlette.routing import Route

from devkit.sandbox_cluster import deletion, errors, listing, pod_security, resources, verbs
from devkit.sandbox_cluster.admin import AdminApi
from devkit.sandbox_cluster.cluster import Cluster
from devkit.sandbox_cluster.errors import StatusError
from devkit.sandbox_cluster.middleware import SandboxMiddleware
from devkit.sandbox_cluster.requests import (
    RequestTarget,
    read_body,
    read_json,
    read_options,
    read_path,
    set_identity_from_path,
)
from devkit.sandbox_cluster.resources import NAMESPACE, WORKLOAD_RESOURCES
from devkit.sandbox_cluster.snapshot import Snapshot
from devkit.sandbox_cluster.traffic import TrafficMetrics
from devkit.sandbox_cluster.watch import Watch

KubernetesObject = dict[str, Any]
logger = logging.getLogger(__name__)

VERSION = {
    "major": "1",
    "minor": "34",
    "gitVersion": "v1.34.0+gatehouse.sandbox",
    "gitTreeState": "clean",
    "compiler": "none",
    "platform": "sandbox",
}
"""The Kubernetes version that the sandbox imitates."""

PATCH_CONTENT_TYPES = (verbs.MERGE_PATCH, verbs.STRATEGIC_PATCH, verbs.APPLY_PATCH)
METHODS = ["GET", "POST", "PUT", "PATCH", "DELETE"]


class ResourceApi:
    """Handle resource requests under ``/api`` and ``/apis``."""

    def __init__(self, cluster: Cluster, snapshot: Snapshot) -> None:
        self._store = cluster.store
        self._snapshot = snapshot
        self._verbs: dict[
            tuple[str, bool], Callable[[Request, RequestTarget], Awaitable[Response]]
        ] = {
            ("GET", False): self._list,
            ("GET", True): self._get,
            ("POST", False): self._create,
            ("PUT", True): self._replace,
            ("PATCH", True): self._patch,
            ("DELETE", True): self._delete,
            ("DELETE", False): self._delete_many,
        }

    async def __call__(self, request: Request) -> Response:
        target = read_path(request.url.path)
        verb = self._verbs.get((request.method, bool(target.name)))
        if verb is None or (target.subresource and request.method in {"POST", "DELETE"}):
            raise errors.method_not_allowed()
        return await verb(request, target)

    async def _get(self, request: Request, target: RequestTarget) -> Response:
        if request.query_params.get("watch") in {"true", "1"}:
            return self._watch(request, target)
        return JSONResponse(self._store.get(target.resource, target.namespace, target.name))

    async def _list(self, request: Request, target: RequestTarget) -> Response:
        if request.query_params.get("watch") in {"true", "1"}:
            return self._watch(request, target)
        return JSONResponse(listing.list_objects(self._store, target, request.query_params))

    def _watch(self, request: Request, target: RequestTarget) -> Response:
        watch = Watch(self._store, target, request.query_params)
        return StreamingResponse(watch.lines(), media_type="application/json")

    async def _create(self, request: Request, target: RequestTarget) -> Response:
        options = read_options(request.query_params, _user_agent(request))
        if target.resource.namespaced and not target.namespace:
            raise errors.method_not_allowed()
        body = read_body(target, await request.body())
        created = verbs.create(self._store, target, body, options)
        return await self._save_and_respond(
            created, HTTPStatus.CREATED, self._warning_headers(target, created)
        )

    async def _replace(self, request: Request, target: RequestTarget) -> Response:
        options = read_options(request.query_params, _user_agent(request))
        body = read_body(target, await request.body())
        replaced = verbs.replace(self._store, target, body, options)
        return await self._save_and_respond(
            replaced, headers=self._warning_headers(target, replaced)
        )

    async def _patch(self, request: Request, target: RequestTarget) -> Response:
        content_type = request.headers.get("content-type", "").partition(";")[0].strip()
        if content_type not in PATCH_CONTENT_TYPES:
            raise errors.unsupported_media_type(content_type, list(PATCH_CONTENT_TYPES))
        is_apply = content_type == verbs.APPLY_PATCH
        options = read_options(request.query_params, _user_agent(request), apply=is_apply)
        raw = await request.body()
        body = read_body(target, raw, apply=True) if is_apply else read_json(raw)
        if not isinstance(body, dict):
            raise errors.bad_request("a patch must be an object")
        if not is_apply and "metadata" in body:
            set_identity_from_path(target, {**body, "metadata": dict(body["metadata"] or {})})
        patched, is_new = verbs.patch(self._store, target, content_type, body, options)
        status = HTTPStatus.CREATED if is_new else HTTPStatus.OK
        return await self._save_and_respond(patched, status, self._warning_headers(target, patched))

    def _warning_headers(self, target: RequestTarget, body: KubernetesObject) -> dict[str, str]:
        """Build a Warning header for pods that will be rejected (see ``NewWarningHeader``)."""
        if target.resource not in WORKLOAD_RESOURCES or target.subresource:
            return {}
        namespace = self._store.get(NAMESPACE, "", target.namespace)
        text = pod_security.get_warning(namespace, body["spec"]["template"]["spec"])
        quoted = text.replace("\\", "\\\\").replace('"', '\\"')
        return {"Warning": f'299 - "{quoted}"'} if text else {}

    async def _delete(self, request: Request, target: RequestTarget) -> Response:
        options = await _delete_options(request)
        return await self._save_and_respond(deletion.delete(self._store, target, options))

    async def _delete_many(self, request: Request, target: RequestTarget) -> Response:
        options = await _delete_options(request)
        object_list = listing.list_objects(self._store, target, request.query_params)
        for item in object_list["items"]:
            metadata = item["metadata"]
            item_target = RequestTarget(
                target.resource, metadata.get("namespace", ""), metadata["name"]
            )
            deletion.delete(self._store, item_target, options)
        return await self._save_and_respond(object_list)

    async def _save_and_respond(
        self,
        body: KubernetesObject,
        status: int = HTTPStatus.OK,
        headers: dict[str, str] | None = None,
    ) -> Response:
        """Save the state to disk and then return the response."""
        await self._snapshot.save()
        return JSONResponse(body, status, headers)


def _user_agent(request: Request) -> str:
    return request.headers.get("user-agent", "")


async def _delete_options(request: Request) -> KubernetesObject:
    raw = await request.body()
    return deletion.parse_delete_options(request.query_params, read_json(raw) if raw else None)


async def _health(_request: Request) -> Response:
    return PlainTextResponse("ok")


async def _version(_request: Request) -> Response:
    return JSONResponse(VERSION)


async def _discover(request: Request) -> Response:
    """Serve API discovery for ``/api``, ``/apis``, a group or a group version."""
    parts = [part for part in request.url.path.split("/") if part]
    if parts == ["api"]:
        return JSONResponse({"kind": "APIVersions", "versions": ["v1"]})
    if parts == ["apis"]:
        return JSONResponse(resources.group_list())
    groups = {group_entry["name"]: group_entry for group_entry in resources.group_list()["groups"]}
    if parts[0] == "apis" and len(parts) == 2:  # noqa: PLR2004 -- /apis/{group}
        if parts[1] not in groups:
            raise errors.no_such_path()
        return JSONResponse({"kind": "APIGroup", "apiVersion": "v1", **groups[parts[1]]})
    group, version = ("", parts[1]) if parts[0] == "api" else (parts[1], parts[2])
    resource_list = resources.resource_list(group, version)
    if resource_list is None:
        raise errors.no_such_path()
    return JSONResponse(resource_list)


async def _review_access(request: Request) -> Response:
    """Handle a SelfSubjectAccessReview. Every authenticated client has all permissions."""
    body = read_json(await request.body())
    if not isinstance(body, dict) or not isinstance(body.get("spec"), dict):
        raise errors.bad_request("a SelfSubjectAccessReview needs a spec")
    review = {**body, "status": {"allowed": True, "reason": "the sandbox allows everything"}}
    return JSONResponse(review, HTTPStatus.CREATED)


async def _handle_error(_request: Request, error: Exception) -> Response:
    if not isinstance(error, StatusError):
        logger.error("Unhandled error in the sandbox cluster", exc_info=error)
        error = StatusError(500, "InternalError", f"Internal error occurred: {error!r}")
    headers = {"Retry-After": "1"} if error.code == HTTPStatus.TOO_MANY_REQUESTS else None
    return JSONResponse(error.as_json(), error.code, headers)


def build_application(
    cluster: Cluster, snapshot: Snapshot, *, token: str = ""
) -> SandboxMiddleware:
    """Build the ASGI application."""
    admin = AdminApi(cluster)
    routes = [
        Route("/livez", _health),
        Route("/readyz", _health),
        Route("/healthz", _health),
        Route("/version", _version),
        Route("/version/", _version),
        Route("/api", _discover),
        Route("/apis", _discover),
        Route("/apis/{group}", _discover),
        Route("/api/{version}", _discover),
        Route("/apis/{group}/{version}", _discover),
        Route(
            "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews",
            _review_access,
            methods=["POST"],
        ),
        *admin.routes(),
        Route("/sandbox/v1/metrics", TrafficMetrics(cluster).expose),
        Route("/{path:path}", ResourceApi(cluster, snapshot).__call__, methods=METHODS),
    ]
    handlers: Any = {StatusError: _handle_error, Exception: _handle_error}
    application = Starlette(routes=routes, exception_handlers=handlers)
    return SandboxMiddleware(application, cluster.faults, token)
