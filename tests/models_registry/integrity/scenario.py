"""Deploy imported models to a manual target, and run their periodic check."""

import uuid

from django.utils import timezone

from deployments.actions.set_target import TargetSpec, set_target
from deployments.actions.submit_manual_result import submit_manual_result
from deployments.runner.deploy import run_deployment
from deployments.runner.model_checks import check_deployed_models
from models_registry.models import ModelVersion
from releases.actions.activate_policy import activate_policy
from releases.actions.create_release import create_release
from releases.actions.submit import submit
from tests import factories
from tests.deployments.scenario import NO_APPROVALS_POLICY


def open_environment(project, name="staging", gates=()):
    """Give the environment a manual target and a policy without approvals."""
    admin, environment = factories.admin(), project.environments.get(name=name)
    set_target(environment, TargetSpec(executor="manual"), by=admin)
    activate_policy(
        environment,
        factories.policy(
            f"models-{uuid.uuid4().hex[:8]}", {**NO_APPROVALS_POLICY, "gates": list(gates)}
        ),
        by=admin,
    )
    return environment


def request_deployment(environment, *artifact_version_ids):
    release = create_release(
        environment.project,
        version=uuid.uuid4().hex[:8],
        artifact_versions=list(artifact_version_ids),
        by=factories.admin(),
    )
    return submit(release, environment, reason="now", by=factories.person("priya"))


def deploy(environment, *versions):
    request = request_deployment(environment, *(row.artifact_version_id for row in versions))
    run_deployment(request.number, worker="celery@one")
    deployment = request.deployments.get()
    submit_manual_result(deployment.pk, result="succeeded", comment="Done.", by=factories.admin())
    request.refresh_from_db()
    assert request.state == "deployed", request.state


def recheck(registry):
    """Run the periodic check as if it were due, and return the number of versions checked."""
    ModelVersion.objects.filter(model__registry=registry).update(check_due_at=timezone.now())
    return check_deployed_models(registry.pk)
