"""The objects and statuses of Argo CD and Flux, as their controllers write them.

Sources, at the commits in tests/vendor/gitops/NOTICE:

* argo-cd: ``CompareAppState`` in controller/state.go (hooks do not affect the sync status; a resource
  that needs pruning makes it OutOfSync), ``autoSync`` in controller/appcontroller.go (no operation
  unless something else is OutOfSync), controller/sync.go (only a complete sync enters the history).
  tests/argocd/ compares these statuses with those of the real controller.
* kustomize-controller: ``reconcile`` in internal/controller/kustomization_controller.go (the attempted
  revision is set first, the applied one after the health checks).
* helm-controller: ``summarize`` in internal/reconcile/release.go (Ready mirrors Remediated, TestSuccess
  or Released, in that order), internal/reconcile/test.go (a failed test leaves the release deployed).
"""

TIME = "2026-01-01T00:00:00Z"
KINDS = {
    "argocd": ("argoproj.io/v1alpha1", "Application"),
    "flux": ("kustomize.toolkit.fluxcd.io/v1", "Kustomization"),
    "flux_helm": ("helm.toolkit.fluxcd.io/v2", "HelmRelease"),
}
_ARGO_PHASES = {
    "failed": "Failed",
    "hook_failed": "Failed",
    "retrying": "Running",
    "terminating": "Terminating",
}


def build_object(reconciler, namespace, url="https://git.example.com/acme/deploy.git"):
    source = {"kind": "GitRepository", "name": "deploy"}
    chart = {"chart": "chart", "sourceRef": source, "reconcileStrategy": "Revision"}
    specs = {
        "argocd": {
            "project": "default",
            "source": {"repoURL": url, "path": "plain", "targetRevision": "main"},
            "destination": {"name": "in-cluster", "namespace": namespace},
            "syncPolicy": {"automated": {}},
        },
        "flux": {"interval": "5m", "prune": True, "path": "plain", "sourceRef": source},
        "flux_helm": {"interval": "5m", "chart": {"spec": chart}},
    }
    api_version, kind = KINDS[reconciler]
    metadata = {"name": "api", "namespace": namespace}
    return {
        "apiVersion": api_version,
        "kind": kind,
        "metadata": metadata,
        "spec": specs[reconciler],
    }


def build_status(live, revision, outcome="applied", message=""):
    """Return the status after the controller has handled a commit or a chart version."""
    builders = {"Application": _argo, "Kustomization": _kustomization, "HelmRelease": _helm_release}
    return builders[live["kind"]](live, revision, outcome, message)


def _argo(live, revision, outcome, message):
    source, status = live["spec"]["source"], dict(live.get("status", {}))
    compared = {"source": source, "destination": live["spec"]["destination"]}
    is_synced = outcome in {"applied", "healed", "hook_failed", "terminating", "compared"}
    status["sync"] = {
        "status": "Synced" if is_synced else "OutOfSync",
        "revision": revision,
        "comparedTo": compared,
    }
    leftover = {"kind": "ConfigMap", "name": "old", "status": "OutOfSync", "requiresPruning": True}
    hook = {"kind": "Job", "name": "migrate", "hook": True, "requiresPruning": True}
    has_leftover = outcome in {"not_pruned", "only_leftovers"}
    status["resources"] = [hook, leftover] if has_leftover else [hook]
    status["conditions"] = []
    if outcome == "unreadable":
        status["sync"]["status"] = "Unknown"
        status["conditions"] = [{"type": "ComparisonError", "message": message}]
    if outcome in {"compared", "only_leftovers", "unreadable"}:
        return status
    operation = status["operationState"] = _argo_operation(source, revision, outcome, message)
    if outcome == "failed":
        text = f"Failed last sync attempt to [{revision}]: {operation['message']}"
        status["conditions"] = [{"type": "SyncError", "message": text}]
    if operation["phase"] == "Succeeded" and outcome != "healed":
        history = status.get("history", [])
        entry = {"id": len(history), "deployedAt": TIME, "revision": revision, "source": source}
        status["history"] = [*history, entry]
    return status


def _argo_operation(source, revision, outcome, message):
    operation = {
        "operation": {"sync": {"revision": revision}},
        "phase": _ARGO_PHASES.get(outcome, "Succeeded"),
        "message": message,
        "startedAt": TIME,
        "syncResult": {"revision": revision, "source": source},
    }
    if outcome in {"failed", "hook_failed", "retrying"}:
        operation["message"] = "one or more synchronization tasks completed unsuccessfully"
        hook = {"group": "batch", "version": "v1", "kind": "Job", "name": "migrate"}
        hook |= {"namespace": "payments", "hookPhase": "Failed", "message": message}
        operation["syncResult"]["resources"] = [hook]
    if outcome == "retrying":
        operation["retryCount"] = 1
        operation["message"] += ". Retrying attempt #1 at 12:00AM."
    if outcome == "healed":
        resources = [{"group": "apps", "kind": "Deployment", "name": "api"}]
        operation["operation"]["sync"]["resources"] = resources
    return operation


def _condition(live, type_, status, reason, message=""):
    return {
        "type": type_,
        "status": str(status),
        "reason": reason,
        "message": message,
        "lastTransitionTime": TIME,
        "observedGeneration": live["metadata"].get("generation", 1),
    }


def _kustomization(live, commit, outcome, message):
    status, revision = dict(live.get("status", {})), f"main@sha1:{commit}"
    reason = {
        "failed": "HealthCheckFailed",
        "apply_failed": "ReconciliationFailed",
        "unreadable": "ArtifactFailed",
    }.get(outcome)
    if outcome == "from_artifact":
        status["lastAppliedOriginRevision"], revision = revision, f"latest@sha256:{'a' * 64}"
    if outcome != "unreadable":
        status["lastAttemptedRevision"] = revision
    if not reason:
        status["lastAppliedRevision"] = revision
    ready = _condition(live, "Ready", not reason, reason or "ReconciliationSucceeded", message)
    return status | {"conditions": [ready]}


def _helm_release(live, revision, outcome, message):
    status = dict(live.get("status", {}))
    if outcome == "unreadable":
        return status | {
            "conditions": [_condition(live, "Ready", "False", "SourceNotReady", message)]
        }
    version = revision if "." in revision else f"1.0.0+{revision[:12]}"
    released = ("Released", True, "UpgradeSucceeded")
    failed = ("Released", False, "UpgradeFailed", message)
    conditions = {
        "applied": [released],
        "failed": [failed],
        "rolled_back": [("Remediated", True, "RollbackSucceeded", "Rolled back."), failed],
        "testing": [("TestSuccess", "Unknown", "AwaitingTests"), released],
        "hook_failed": [("TestSuccess", False, "TestFailed", message), released],
    }[outcome]
    type_, is_ready, *details = conditions[0]
    ready = ("Ready", False if type_ == "Remediated" else is_ready, *details)
    snapshot = {
        "name": live["metadata"]["name"],
        "namespace": live["metadata"]["namespace"],
        "version": len(status.get("history", [])) + 1,
        "status": "failed" if outcome == "failed" else "deployed",
        "chartName": "api",
        "chartVersion": version,
        **dict.fromkeys(("digest", "configDigest"), f"sha256:{'a' * 64}"),
        **dict.fromkeys(("firstDeployed", "lastDeployed"), TIME),
    }
    return status | {
        "lastAttemptedGeneration": live["metadata"].get("generation", 1),
        "lastAttemptedRevision": version,
        "history": [snapshot, *status.get("history", [])],
        "conditions": [_condition(live, *condition) for condition in (ready, *conditions)],
    }
