"""Read what Argo CD or Flux has applied, from the status of their custom resources.

Sources: argo-cd ``controller/state.go``, ``controller/sync.go`` and ``autoSync`` in
``controller/appcontroller.go``; fluxcd/kustomize-controller
``internal/controller/kustomization_controller.go``; fluxcd/helm-controller
``internal/controller/helmrelease_controller.go`` and ``summarize`` in ``internal/reconcile/release.go``.
"""

import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Final, NamedTuple

from deployments.executors.gitops.object_fields import get_field, get_list, get_mapping, get_text

_COMMIT: Final = re.compile(r"(?<![0-9a-f])(?:[0-9a-f]{40}|(?<=\+)[0-9a-f]{12})(?![0-9a-f])")
"""In ``main@sha1:<commit>``, or abbreviated in a chart version such as ``1.0.0+<commit>``."""
_HASH: Final = re.compile(r"[0-9A-Fa-f]{7,}")
"""What Argo CD takes for a commit, unless a ref has that name."""
_REJECTED: Final = re.compile(r"dry-run failed.*(\bInvalid\b|field not declared in schema)")
_LOCAL_SERVER: Final = "https://kubernetes.default.svc"
_LOCAL_NAME: Final = "in-cluster"
_HELM_FAILURES: Final = {
    "InstallFailed", "UpgradeFailed", "TestFailed", "RollbackSucceeded", "RollbackFailed",
    "UninstallSucceeded", "UninstallFailed",
}  # fmt: skip


@dataclass(frozen=True)
class Revision:
    """What the reconciler worked from: a commit for each source, and its own ``spec`` at that time."""

    commits: list[str] = field(default_factory=list)
    spec: dict[str, Any] | None = None


class Source(NamedTuple):
    """A directory of a repository."""

    url: str
    path: str
    revision: str


class Resource(NamedTuple):
    """An object that a reconciler manages."""

    kind: str
    namespace: str
    name: str


@dataclass(frozen=True)
class SyncState:
    """A reconciler's state.

    Attributes:
        matched: what the cluster matches although it was not applied, so that no hook ran.
        failure: why ``failed`` was not applied.
        condition: the name of what is wrong. It may concern any revision.
        message: the reconciler's text for the condition.
        running: what it is applying now, and ``progress`` what that waits for.
        pinned: the sources that name a commit instead of a branch.
        suspension: the field that stops it from applying commits.
        namespace: where it deploys to, unless an object names its own.
        is_local: whether it deploys to the cluster that it is in.
        server: the address of the cluster that it deploys to, if it has one.
        hook_jobs: the Jobs that it ran as hooks when it applied ``applied``.
    """

    applied: Revision = Revision()
    matched: Revision = Revision()
    failed: Revision = Revision()
    failure: str = ""
    condition: str = ""
    message: str = ""
    running: Revision = Revision()
    progress: str = ""
    pinned: Sequence[Source] = ()
    suspension: str = ""
    is_manual: bool = False
    namespace: str = ""
    is_local: bool = False
    server: str = ""
    resources: Sequence[Resource] = ()
    hook_jobs: Sequence[Resource] = ()


@dataclass(frozen=True)
class Reconciler:
    """A kind of custom resource that applies a repository."""

    title: str
    api_version: str
    plural: str
    parse: Callable[[dict[str, Any]], SyncState]

    def get_path(self, qualified_name: str) -> str:
        """Return the API path of the object ``namespace/name``."""
        namespace, _, name = qualified_name.partition("/")
        return f"/apis/{self.api_version}/namespaces/{namespace}/{self.plural}/{name}"


def _find_commits(*revisions: Any) -> list[str]:
    return _COMMIT.findall(" ".join(map(str, revisions)))


def _read_revision(record: Any, spec: Any) -> Revision:
    commits = _find_commits(get_field(record, "revision"), get_field(record, "revisions"))
    return Revision(commits, spec)


def _describe_operation(operation: dict[str, Any]) -> str:
    """The operation's own message does not say which hook failed, or why."""
    message = get_text(operation, "message")
    causes = [
        f"{get_text(item, 'kind')} {get_text(item, 'name')}: {get_text(item, 'message')}"
        for item in get_list(operation, "syncResult", "resources")
        if get_text(item, "hookPhase") in {"Failed", "Error"}
        and get_text(item, "message") not in message
    ]
    return ". ".join(text.rstrip(".") for text in (message, *causes) if text)


def _list_pinned_sources(live: dict[str, Any]) -> list[Source]:
    sources = get_list(live, "spec", "sources") or [get_mapping(live, "spec", "source")]
    return [
        Source(*(get_text(source, key) for key in ("repoURL", "path", "targetRevision")))
        for source in sources
        if _HASH.fullmatch(get_text(source, "targetRevision")) and get_text(source, "path")
    ]


def _list_hook_jobs(sync_result: dict[str, Any]) -> list[Resource]:
    return [
        Resource("Job", get_text(item, "namespace"), get_text(item, "name"))
        for item in get_list(sync_result, "resources")
        if get_text(item, "hookType") and (item.get("group"), item.get("kind")) == ("batch", "Job")
    ]


def _parse_application(live: dict[str, Any]) -> SyncState:
    operation = get_mapping(live, "status", "operationState")
    destination = get_mapping(live, "spec", "destination")
    server = get_text(destination, "server").rstrip("/")
    condition, message = _find_problem(live, operation)
    state = SyncState(
        failure=_describe_operation(operation),
        condition=condition,
        message=message,
        pinned=_list_pinned_sources(live),
        suspension=_find_suspension(live),
        is_manual=get_field(live, "spec", "syncPolicy", "automated") is None,
        namespace=get_text(destination, "namespace"),
        is_local=server == _LOCAL_SERVER or get_text(destination, "name") == _LOCAL_NAME,
        server=server,
        resources=list(map(_parse_resource, get_list(live, "status", "resources"))),
        hook_jobs=_list_hook_jobs(_get_last_complete_sync(live, operation)),
    )
    return _add_revisions(state, live, operation)


def _add_revisions(state: SyncState, live: dict[str, Any], operation: dict[str, Any]) -> SyncState:
    attempt = get_mapping(operation, "syncResult") or get_mapping(operation, "operation", "sync")
    if operation.get("phase") == "Running":
        progress = get_text(operation, "message")
        return replace(state, running=_read_revision(attempt, attempt), progress=progress)
    if _is_busy(live, operation):
        return state
    if _matches_git(live):
        sync = get_mapping(live, "status", "sync")
        state = replace(state, matched=_read_revision(sync, sync.get("comparedTo")))
    if _has_failed(operation):
        return replace(state, failed=_read_revision(attempt, attempt))
    if operation.get("phase") == "Succeeded":
        last = _get_last_complete_sync(live, operation)
        return replace(state, applied=_read_revision(last, last))
    return state


def _is_busy(live: dict[str, Any], operation: dict[str, Any]) -> bool:
    return operation.get("phase") in {"Running", "Terminating"} or bool(live.get("operation"))


def _has_failed(operation: dict[str, Any]) -> bool:
    is_dry_run = get_field(operation, "operation", "sync", "dryRun")
    return operation.get("phase") in {"Failed", "Error"} and not is_dry_run


def _get_last_complete_sync(live: dict[str, Any], operation: dict[str, Any]) -> Any:
    """The history has only complete syncs. A selective one, such as self-healing, runs no hooks."""
    request = get_mapping(operation, "operation", "sync")
    is_partial = request.get("dryRun") or request.get("resources")
    if operation.get("phase") == "Succeeded" and not is_partial:
        return get_mapping(operation, "syncResult")
    history = get_list(live, "status", "history")
    return history[-1] if history else {}


def _matches_git(live: dict[str, Any]) -> bool:
    """Hooks do not affect the sync status, and resources that are not pruned keep it OutOfSync."""
    status = get_field(live, "status", "sync", "status")
    if status != "OutOfSync":
        return bool(status == "Synced")
    if get_field(live, "spec", "syncPolicy", "automated", "prune") is True:
        return False
    resources = get_list(live, "status", "resources")
    differing = [item for item in resources if item.get("status") == "OutOfSync"]
    return {item.get("requiresPruning") for item in differing} == {True}


def _find_problem(live: dict[str, Any], operation: dict[str, Any]) -> tuple[str, str]:
    """Return the name and the message of what is wrong; empty if nothing is."""
    for item in get_list(live, "status", "conditions"):
        if get_text(item, "type").endswith("Error"):
            return item["type"], get_text(item, "message")
    is_retrying = _is_busy(live, operation) and operation.get("retryCount")
    if _has_failed(operation) or is_retrying:
        return "SyncFailed", _describe_operation(operation)
    return "", ""


def _find_suspension(live: dict[str, Any]) -> str:
    if get_field(live, "spec", "syncPolicy", "automated", "enabled") is False:
        return "spec.syncPolicy.automated.enabled is false"
    is_skipped = get_text(live, "metadata", "annotations", "argocd.argoproj.io/skip-reconcile")
    if is_skipped.lower() == "true":
        return "argocd.argoproj.io/skip-reconcile is true"
    return ""


def _parse_resource(item: Any) -> Resource:
    return Resource(get_text(item, "kind"), get_text(item, "namespace"), get_text(item, "name"))


def _get_conditions(live: dict[str, Any]) -> dict[str, dict[str, Any]]:
    """Return the conditions by type, except those of an earlier ``spec``."""
    generation = get_field(live, "metadata", "generation")
    return {
        item.get("type"): item
        for item in get_list(live, "status", "conditions")
        if item.get("observedGeneration", generation) == generation
    }


def _build_flux_state(
    live: dict[str, Any], problem: dict[str, Any], applied: Revision, failed: Revision
) -> SyncState:
    return SyncState(
        applied=applied,
        failed=failed,
        failure=f"{get_text(problem, 'reason')}: {get_text(problem, 'message')}",
        condition=get_text(problem, "reason"),
        message=get_text(problem, "message"),
        suspension="spec.suspend is true" if get_field(live, "spec", "suspend") else "",
        namespace=get_text(live, "spec", "targetNamespace")
        or get_text(live, "metadata", "namespace"),
        is_local=not get_field(live, "spec", "kubeConfig"),
        resources=list(map(_parse_entry, get_list(live, "status", "inventory", "entries"))),
    )


def _parse_entry(entry: Any) -> Resource:
    """An ID in Flux's inventory is ``<namespace>_<name>_<group>_<kind>``."""
    namespace, _, rest = get_text(entry, "id").partition("_")
    return Resource(rest.rpartition("_")[2], namespace, rest.rsplit("_", 2)[0])


def _parse_kustomization(live: dict[str, Any]) -> SyncState:
    """ReconciliationFailed includes outages that Flux retries, so it is final only for an invalid object."""
    status, ready = get_mapping(live, "status"), _get_conditions(live).get("Ready", {})
    problem = ready if ready.get("status") == "False" else {}
    is_final = problem.get("reason") in {"BuildFailed", "HealthCheckFailed"} or _REJECTED.search(
        get_text(problem, "message")
    )
    # An artifact that was made from a commit, such as an ExternalArtifact, has that as its origin.
    applied = _find_commits(
        status.get("lastAppliedRevision"), status.get("lastAppliedOriginRevision")
    )
    failed = _find_commits(status.get("lastAttemptedRevision")) if is_final else []
    return _build_flux_state(live, problem, Revision(applied), Revision(failed))


def _parse_helm_release(live: dict[str, Any]) -> SyncState:
    """A release stays deployed if its test fails. Its version has a commit only for a chart from Git."""
    status, conditions = get_mapping(live, "status"), _get_conditions(live)
    ready, generation = conditions.get("Ready", {}), get_field(live, "metadata", "generation")
    attempted = Revision()
    if status.get("lastAttemptedGeneration", generation) == generation:
        attempted = Revision(_find_commits(status.get("lastAttemptedRevision")), live.get("spec"))
    is_busy = get_text(conditions, "Reconciling", "status") == "True"
    has_failed = ready.get("status") == "False" and ready.get("reason") in _HELM_FAILURES
    # After a remediation, Ready describes the rollback and not its cause.
    names = ("Released", "TestSuccess", "Ready") if has_failed else ("Ready",)
    problems = (
        conditions[name] for name in names if get_text(conditions, name, "status") == "False"
    )
    return _build_flux_state(
        live,
        next(problems, {}),
        attempted if ready.get("status") == "True" and not is_busy else Revision(),
        attempted if has_failed else Revision(),
    )


RECONCILERS: Final = {
    "argocd": Reconciler(
        "Argo CD Application", "argoproj.io/v1alpha1", "applications", _parse_application
    ),
    "flux": Reconciler(
        "Flux Kustomization",
        "kustomize.toolkit.fluxcd.io/v1",
        "kustomizations",
        _parse_kustomization,
    ),
    "flux_helm": Reconciler(
        "Flux HelmRelease", "helm.toolkit.fluxcd.io/v2", "helmreleases", _parse_helm_release
    ),
}
