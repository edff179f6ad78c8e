"""A project whose staging environment deploys to SageMaker, Lambda or Seldon."""

from contextlib import contextmanager
from dataclasses import dataclass

import pytest
from django.db import OperationalError, connection

from catalog.models import get_system_user
from deployments.actions.create_cluster import create_cluster
from deployments.models import Target, TargetTest
from deployments.runner.polling import poll_target
from deployments.targets.connection_test import run_pending_test
from models_registry.models import Finding
from tests import factories
from tests.deployments.executors.gitops.scenario import turn
from tests.deployments.executors.platforms import platforms
from tests.deployments.scenario import DeploymentScenario
from tests.support.fake_seldon import FakeSeldon

EXECUTORS = ("sagemaker", "lambda", "seldon")


def start_platform(executor, request):
    if executor == "seldon":
        server = FakeSeldon()
        request.addfinalizer(server.stop)
        cluster = create_cluster("serving", server=server.url, by=get_system_user())
        return platforms.SeldonPlatform(server, cluster)
    platform = {"sagemaker": platforms.SageMakerPlatform, "lambda": platforms.LambdaPlatform}
    return platform[executor](request.getfixturevalue("aws"))


@dataclass
class PlatformScenario:
    scenario: DeploymentScenario
    platform: object

    def set_target(self, environment=None, **changes):
        fields = self.platform.get_fields(self.scenario.project) | changes
        return self.scenario.set_executor(self.platform.executor, environment, **fields)

    @property
    def target(self):
        return Target.objects.get(environment=self.scenario.staging)

    def version(self, label, **changes):
        fields = self.platform.describe(label) | {"kind": self.platform.kind} | changes
        return factories.version(self.scenario.project, "fraud-model", label, **fields)

    def finish(self, request):
        """Let the worker and the platform take turns until the deployment has ended."""
        for _ in range(8):
            if (deployment := turn(request)).is_finished:
                return deployment
            self.platform.settle()
        raise AssertionError(list(deployment.steps.values_list("state", "sentence")))

    def deploy(self, label, **changes):
        version = self.version(label, **changes)
        deployment = self.finish(self.scenario.request(version))
        assert deployment.state == "succeeded", deployment.reason
        return version

    def move_and_die(self, request):
        """Run until the pointer has moved, and lose the database before that can be recorded."""
        moves = self.platform.moves
        with fail_queries(lambda: self.platform.moves > moves), pytest.raises(OperationalError):  # noqa: PT012 -- any turn may move it
            for _ in range(3):
                turn(request)
                self.platform.settle()

    def poll(self):
        poll_target(self.target.pk)
        return list(Finding.objects.unsettled().filter(environment=self.scenario.staging))

    def test_connection(self):
        run_pending_test(self.target.pk)
        return TargetTest.objects.get(target=self.target)


@contextmanager
def fail_queries(is_down):
    def execute(run, sql, *arguments):
        if is_down() and sql.startswith("SELECT") and "FOR NO KEY UPDATE" in sql:
            raise OperationalError("The connection was lost.")
        return run(sql, *arguments)

    with connection.execute_wrapper(execute):
        yield
