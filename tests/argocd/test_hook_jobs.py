"""Gatehouse reads the hook Jobs itself, because Argo CD can report an earlier Job's result."""

from deployments.models import StepType
from tests.argocd.application import finish
from tests.argocd.server import NAMESPACE
from tests.argocd.test_deployments import app, build_hook, create_chart_with_hook
from tests.cluster.documented_roles import read_role_rules, use_account
from tests.deployments.executors.gitops.scenario import pass_deadline, turn
from tests.support.git_repository import IMAGE

__all__ = ["app"]


def start_with_misreported_hook(app, deadline):
    """Leave a crashing Job in place of the one that Argo CD reports as successful."""
    create_chart_with_hook(app, "PostSync")
    request = app.scenario.request()
    turn(request)
    app.wait_for_phase("Succeeded")
    crashing = build_hook("PostSync", "registry.example.com/broken-crash:1", deadline)
    app.kubectl("replace", "--force", "-n", app.name, "-f", "-", stdin=crashing)
    return request


def test_failed_hook_that_argo_cd_missed_is_reverted(app):
    deployment = finish(start_with_misreported_hook(app, deadline="1"))
    assert deployment.state == "failed"
    assert "reported success, but the hook Job migrate failed" in deployment.reason
    assert deployment.reason.endswith("The previous version was restored.")
    assert app.read_workload() == f"{IMAGE}:0.9"


def test_running_hook_that_argo_cd_missed_is_awaited(app):
    request = start_with_misreported_hook(app, deadline="600")
    assert turn(request).state == "running"
    pass_deadline(request)
    assert "The hook Job migrate did not complete" in turn(request).reason


def test_deleted_hook_job_does_not_hold_a_deployment(app):
    request = start_with_misreported_hook(app, deadline="600")
    app.kubectl("delete", "-n", app.name, "job/migrate")
    assert finish(request).state == "succeeded"


def test_hook_that_may_not_be_read_is_named_as_unconfirmed(app, tmp_path):
    request = start_with_misreported_hook(app, deadline="600")
    use_account(app.kubectl, tmp_path / "kubeconfig", app.name, read_role_rules("kubernetes.md"))
    grant = ("-n", NAMESPACE, app.name)
    app.kubectl("create", "role", *grant, "--verb=get", "--resource=applications.argoproj.io")
    account = f"--serviceaccount={app.name}:gatehouse"
    app.kubectl("create", "rolebinding", *grant, f"--role={app.name}", account)
    deployment = finish(request)
    assert deployment.state == "succeeded", deployment.reason
    assert "hooks were not confirmed" in deployment.steps.get(verb=StepType.ROLL_OUT).sentence
