"""Dry-run each object of a change, because Helm's own dry run does not ask admission control."""

import re
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial
from http import HTTPStatus
from typing import Final

from deployments.clients.api_server import APPLY_CONTENT_TYPE
from deployments.clients.cluster import (
    LABEL_MANAGED_BY,
    ClusterAccessDenied,
    ClusterRejected,
    WorkloadMissing,
)
from deployments.executors.dry_run_message import DryRunMessage
from deployments.executors.helm.change import Change
from deployments.executors.helm.history import get_records_path
from deployments.executors.helm.locations import describe_object, find_scope_problems, locate
from deployments.executors.helm.permissions import find_missing_permissions
from deployments.executors.helm.release import HelmRelease, get_hook_events, select_objects
from deployments.executors.port import PermanentError
from deployments.rendering import Manifest, redact_values
from releases.models.target_warnings import TargetWarnings

_POD_SECURITY_WARNING: Final = re.compile(r'would violate PodSecurity "([^"]+)"')
_MISSING_DEPENDENCY: Final = re.compile(
    r'(?:serviceaccount|\.rbac\.authorization\.k8s\.io) "([^"]+)" not found'
)
_MAX_WARNINGS: Final = 8


def dry_run_change(
    release: HelmRelease, change: Change, *, hooks: set[str], heartbeat: Callable[[], None]
) -> str:
    """Check that the cluster would accept every write, and return a summary.

    Args:
        hooks: the hook events that will run.
        heartbeat: called between requests to renew the caller's lease.

    Raises:
        PermanentError, ClusterRejected: an object is out of scope or would be rejected.
    """
    after = select_objects(change.previewed.sample, hooks)
    # Before any request about an object.
    if problems := find_scope_problems(release, after, change.preview.lookups):
        raise PermanentError(" ".join(problems))
    paths = {locate(release, item) for item in after}
    installed = {
        locate(release, item): item for item in select_objects(change.rendering.before, set())
    }
    release.cluster.require_read_access(release.namespace)
    check = _DryRun(release, change, after)
    check.store_revision()
    for item in after:
        heartbeat()
        check.write(item, is_new=locate(release, item) not in installed)
    for path in installed.keys() - paths:
        heartbeat()
        check.delete(path, installed[path])
    summary = f"The cluster accepted the dry run of {len(after)} objects."
    if (latest := change.history.latest) and latest.is_pending:
        summary += (
            f" Helm revision {latest.number} is {latest.status}. The deployment waits for it, and "
            "marks it as failed if it was interrupted."
        )
    if warnings := list(dict.fromkeys(check.warnings))[:_MAX_WARNINGS]:
        summary += f" Warnings: {'; '.join(warnings)}."
    return DryRunMessage(summary, TargetWarnings(has_cluster_warnings=bool(warnings)))


class _DryRun:
    def __init__(self, release: HelmRelease, change: Change, objects: Sequence[Manifest]) -> None:
        self._release, self._client, self._change = release, release.client, change
        self._owner, self._objects = release.owner, objects
        self.warnings: list[str] = []

    def store_revision(self) -> None:
        secret = {"metadata": {"generateName": "gatehouse-dry-run-"}}
        path = get_records_path(self._release.namespace)
        self._client.write("POST", path, secret, about="Helm's release Secrets", dryRun="All")

    def write(self, item: Manifest, *, is_new: bool) -> None:
        try:
            warnings = (
                self._create(item) if get_hook_events(item) else self._apply(item, is_new=is_new)
            )
        except ClusterRejected as error:
            if self._depends_on_new_object(item, error):
                return
            is_denied = isinstance(error, ClusterAccessDenied)
            if is_denied and (missing := find_missing_permissions(self._release, self._objects)):
                raise PermanentError(
                    f"The cluster denied Gatehouse access to {describe_object(item)}. {missing[0]}"
                ) from None
            if item["kind"] == "Secret" and not is_denied:  # the message can quote its data
                raise PermanentError(
                    f"The cluster rejected {describe_object(item)} with status {error.status}. To see why, "
                    "apply it with kubectl --dry-run=server."
                ) from None
            raise PermanentError(redact_values(error.message, self._change.values)) from None
        self._check_pod_security(item, warnings)
        self.warnings += warnings

    def _create(self, item: Manifest) -> Sequence[str]:
        """Helm deletes a hook and creates it again. Admission runs before the check for a duplicate."""
        collection = locate(self._release, item).rpartition("/")[0]
        try:
            return self._client.write(
                "POST", collection, item, about=describe_object(item), dryRun="All"
            )
        except ClusterRejected as error:
            if error.status != HTTPStatus.CONFLICT:
                raise
            return ()

    def _apply(self, item: Manifest, *, is_new: bool) -> Sequence[str]:
        path, about, metadata = (
            locate(self._release, item),
            describe_object(item),
            dict(item["metadata"]),
        )
        live = self._client.get(path, about=about) if is_new else None
        if live and not self._owner.items() <= (live["metadata"].get("annotations") or {}).items():
            raise PermanentError(
                f"{about} exists and does not belong to the {self._release}. Delete or rename it, "
                "or add Helm's ownership annotations to it."
            )
        for key, added in (("annotations", self._owner), ("labels", {LABEL_MANAGED_BY: "Helm"})):
            if isinstance(existing := metadata.get(key) or {}, dict):
                metadata[key] = existing | added
        body = item | {"metadata": metadata}

        try:
            return self._force_apply(path, body)
        except ClusterRejected as error:
            latest = self._change.history.latest
            is_client_side = latest is not None and not latest.uses_server_side_apply
            if error.status != HTTPStatus.UNPROCESSABLE_ENTITY or is_new or not is_client_side:
                raise
            # Helm's patch removes old fields that a server-side apply would keep next to the new ones.
            return self._client.write("PUT", path, body, about=about, dryRun="All")

    def _force_apply(self, path: str, body: Manifest) -> Sequence[str]:
        """Apply as Helm does, and warn about the fields that it takes from other managers."""
        apply = partial(
            self._client.write,
            "PATCH",
            path,
            body,
            about=describe_object(body),
            content_type=APPLY_CONTENT_TYPE,
            dryRun="All",
            fieldManager="helm",
        )
        try:
            return apply()
        except ClusterRejected as error:
            if not error.conflicts:
                raise
            self.warnings += [
                f"{conflict.field} of {describe_object(body)}, managed by {conflict.manager}, will "
                "be overwritten"
                for conflict in error.conflicts
                if conflict.manager != "helm"
            ]
        return apply(force="true")

    def delete(self, path: str, item: Manifest) -> None:
        with suppress(WorkloadMissing):
            # The server ignores the query if there is a body, so the option is in the body.
            options = {"apiVersion": "v1", "kind": "DeleteOptions", "dryRun": ["All"]}
            self._client.write("DELETE", path, options, about=describe_object(item), dryRun="All")

    def _depends_on_new_object(self, item: Manifest, error: ClusterRejected) -> bool:
        """Return whether a pod's ServiceAccount or a binding's role is only missing because it is new."""
        match = _MISSING_DEPENDENCY.search(error.message)
        names = [other["metadata"].get("name") for other in self._change.rendering.after]
        if match is None or match[1] not in names:
            return False
        self.warnings.append(
            f"{describe_object(item)} was not checked, because it needs a new object"
        )
        return True

    def _check_pod_security(self, item: Manifest, warnings: Sequence[str]) -> None:
        """Pod Security only warns about a workload, and then rejects its pods."""
        namespace = item["metadata"].get("namespace") or self._release.namespace
        for warning in warnings:
            match = _POD_SECURITY_WARNING.match(warning)
            if match and match[1] == self._release.cluster.pod_security(namespace):
                raise PermanentError(
                    f"The pods of {describe_object(item)} {warning}. Set a security context in the chart."
                )
