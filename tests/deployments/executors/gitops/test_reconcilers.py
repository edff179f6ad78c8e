"""What the statuses of Argo CD and Flux mean for a commit."""

import pytest

from deployments.executors.gitops.reconcilers import RECONCILERS
from tests.support.fake_reconcilers import build_object, build_status

OLD, NEW = "a" * 40, "b" * 40


def reconcile(reconciler, outcome, message="Broken."):
    live = build_object(reconciler, "payments")
    live["metadata"]["generation"] = 1
    live["status"] = build_status(live, OLD)
    live["status"] = build_status(live, NEW, outcome, message)
    return live


def read(reconciler, live):
    state = RECONCILERS[reconciler].parse(live)
    names = ("failed", "applied", "matched")
    found = (name for name in names if any(map(NEW.startswith, getattr(state, name).commits)))
    return next(found, "waiting"), state.condition


@pytest.mark.parametrize(
    ("reconciler", "outcome", "result", "condition"),
    [
        ("argocd", "applied", "applied", ""),
        ("argocd", "not_pruned", "applied", ""),
        ("argocd", "compared", "matched", ""),
        ("argocd", "only_leftovers", "matched", ""),
        ("argocd", "failed", "failed", "SyncError"),
        ("argocd", "retrying", "waiting", "SyncFailed"),
        ("argocd", "hook_failed", "failed", "SyncFailed"),
        ("argocd", "terminating", "waiting", ""),
        ("argocd", "unreadable", "waiting", "ComparisonError"),
        ("flux", "applied", "applied", ""),
        ("flux", "from_artifact", "applied", ""),
        ("flux", "failed", "failed", "HealthCheckFailed"),
        ("flux", "apply_failed", "waiting", "ReconciliationFailed"),
        ("flux", "unreadable", "waiting", "ArtifactFailed"),
        ("flux_helm", "applied", "applied", ""),
        ("flux_helm", "testing", "waiting", ""),
        ("flux_helm", "hook_failed", "failed", "TestFailed"),
        ("flux_helm", "failed", "failed", "UpgradeFailed"),
        ("flux_helm", "rolled_back", "failed", "UpgradeFailed"),
        ("flux_helm", "unreadable", "waiting", "SourceNotReady"),
    ],
)
def test_outcomes(reconciler, outcome, result, condition):
    assert read(reconciler, reconcile(reconciler, outcome)) == (result, condition)


def test_failed_hook_is_named_with_its_cause():
    state = RECONCILERS["argocd"].parse(reconcile("argocd", "hook_failed"))
    assert state.failure.endswith("unsuccessfully. Job migrate: Broken")


def test_invalid_object_is_not_retried():
    live = reconcile("flux", "apply_failed", "Deployment/api dry-run failed (Invalid): label")
    assert read("flux", live) == ("failed", "ReconciliationFailed")


@pytest.mark.parametrize("outcome", ["applied", "failed"])
def test_status_of_an_earlier_spec_is_ignored(outcome):
    live = reconcile("flux_helm", outcome)
    live["metadata"]["generation"] = 2
    assert read("flux_helm", live) == ("waiting", "")


@pytest.mark.parametrize(("earlier", "result"), [("applied", "applied"), ("compared", "matched")])
def test_selective_sync_runs_no_hooks(earlier, result):
    live = reconcile("argocd", earlier)
    operation = live["status"]["operationState"]
    operation["operation"]["sync"]["resources"] = [{"kind": "Deployment", "name": "api"}]
    operation["syncResult"]["revision"] = NEW
    assert read("argocd", live) == (result, "")
