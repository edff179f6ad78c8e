"""List requests, with selectors and consistent pagination."""

import base64
import json
from collections.abc import Callable, Mapping
from typing import Any

from devkit.sandbox_cluster import errors, selectors
from devkit.sandbox_cluster.errors import StatusError
from devkit.sandbox_cluster.requests import RequestTarget
from devkit.sandbox_cluster.resources import Resource
from devkit.sandbox_cluster.store import ObjectStore

KubernetesObject = dict[str, Any]


def build_filter(
    target: RequestTarget, query: Mapping[str, str]
) -> Callable[[KubernetesObject], bool]:
    """Return a predicate that combines a request's namespace, name and selectors."""
    labels = selectors.parse_label_selector(query.get("labelSelector", ""))
    fields = selectors.parse_field_selector(query.get("fieldSelector", ""), target.resource)

    def matches(body: KubernetesObject) -> bool:
        metadata = body["metadata"]
        if target.namespace and metadata.get("namespace") != target.namespace:
            return False
        if target.name and metadata["name"] != target.name:
            return False
        return labels(body) and fields(body)

    return matches


def list_objects(
    store: ObjectStore, target: RequestTarget, query: Mapping[str, str]
) -> KubernetesObject:
    """Return a list or one page of it. All pages use the revision of the first page."""
    matches = build_filter(target, query)
    revision, after = _starting_point(store, query)
    if revision == store.revision:
        objects = store.all(target.resource, target.namespace)
    else:
        objects = store.all_at(target.resource, target.namespace, revision)
    items = [body for body in objects if _object_key(body) > after and matches(body)]
    metadata: KubernetesObject = {"resourceVersion": str(revision)}
    limit = _parse_int(query, "limit")
    if limit and len(items) > limit:
        rest, items = items[limit:], items[:limit]
        metadata["continue"] = _encode_token(revision, _object_key(items[-1]))
        if not query.get("labelSelector") and not query.get("fieldSelector"):
            metadata["remainingItemCount"] = len(rest)
    return {
        "kind": f"{target.resource.kind}List",
        "apiVersion": target.resource.api_version,
        "metadata": metadata,
        "items": [_format_item(target.resource, body) for body in items],
    }


def _object_key(body: KubernetesObject) -> tuple[str, str]:
    return (body["metadata"].get("namespace", ""), body["metadata"]["name"])


def _format_item(resource: Resource, body: KubernetesObject) -> KubernetesObject:
    """Return a list item. Built-in resources omit their kind, while custom resources keep it."""
    if resource.custom:
        return body
    return {name: value for name, value in body.items() if name not in {"kind", "apiVersion"}}


def _starting_point(store: ObjectStore, query: Mapping[str, str]) -> tuple[int, tuple[str, str]]:
    token = query.get("continue", "")
    if token:
        if query.get("resourceVersion"):
            raise errors.bad_request(
                "resourceVersion: Forbidden: specifying resource version is not allowed when "
                "using continue"
            )
        return _decode_token(token)
    revision = read_revision(store, query)
    if query.get("resourceVersionMatch") == "Exact" and revision:
        return revision, ("", "")
    return store.revision, ("", "")


def read_revision(store: ObjectStore, query: Mapping[str, str]) -> int:
    """Parse ``resourceVersion``, where 0 means any. Raise 504 if it is in the future."""
    revision = _parse_int(query, "resourceVersion")
    if revision > store.revision:
        raise _revision_too_large(revision, store.revision)
    return revision


def _revision_too_large(revision: int, current: int) -> StatusError:
    cause = {"reason": "ResourceVersionTooLarge", "message": "Too large resource version"}
    return StatusError(
        504,
        "Timeout",
        f"Timeout: Too large resource version: {revision}, current: {current}",
        {"causes": [cause], "retryAfterSeconds": 1},
    )


def _parse_int(query: Mapping[str, str], name: str) -> int:
    value = query.get(name, "")
    if value and not value.isdecimal():
        raise errors.bad_request(
            f'{name}: Invalid value: "{value}": strconv.ParseUint: parsing "{value}": '
            "invalid syntax"
        )
    return int(value or 0)


def _encode_token(revision: int, last: tuple[str, str]) -> str:
    token = {"v": "meta.k8s.io/v1", "rv": revision, "start": list(last)}
    return base64.urlsafe_b64encode(json.dumps(token).encode()).decode().rstrip("=")


def _decode_token(token: str) -> tuple[int, tuple[str, str]]:
    try:
        padded = token + "=" * (-len(token) % 4)
        payload = json.loads(base64.urlsafe_b64decode(padded))
        namespace, name = payload["start"]
        return int(payload["rv"]), (str(namespace), str(name))
    except (ValueError, KeyError, TypeError) as error:
        raise errors.bad_request("continue key is not valid") from error
