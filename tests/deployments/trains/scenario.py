"""Two projects with manual targets and a deployed release in each environment, and helpers to run trains."""

from dataclasses import dataclass
from datetime import timedelta

from django.db import transaction
from django.db.models import F

from catalog.models import get_system_user
from deployments.actions.submit_manual_result import submit_manual_result
from deployments.findings.transitions import open_finding
from deployments.runner.deploy import run_deployment
from deployments.trains.actions.create_train import StageSpec, create_train
from deployments.trains.tasks import sweep
from models_registry.models import Severity
from releases.actions.reevaluate import reevaluate
from releases.clearance import check_clearance
from releases.models import ChangeRequest, Release
from tests import factories
from tests.portal.pages.sample_project import World

ONE_APPROVER = [{"name": "security", "title": "Security", "roles": ["security"], "required": 1}]


@dataclass
class Fleet:
    """``priya`` requests, ``sofia`` approves and ``omar`` deploys. ``lena`` works only on lending.

    ``requests`` are approved promotions to payments staging, payments production and lending production.
    """

    payments: World
    lending: World
    requests: list[ChangeRequest]

    @classmethod
    def make(cls) -> Fleet:
        payments, lending = World.make("payments"), World.make("lending")
        for role in ("security", "operator"):
            factories.member("lena", lending.project, role)
        requests = []
        for world, environments in [
            (payments, [payments.staging, payments.production]),
            (lending, [lending.production]),
        ]:
            world.policy(f"{world.project.slug}-security", approvals=ONE_APPROVER)
            old, new = (world.release(world.version(f"{world.project.slug}-api")) for _ in range(2))
            for environment in environments:
                deploy(world.approve(world.request(old, environment), "sofia"))
                requests.append(world.approve(world.request(new, environment), "sofia"))
        return cls(payments, lending, requests)

    def __getattr__(self, username):
        if username in {*factories.SAMPLE_USERS, "omar", "lena"}:
            return factories.person(username)
        raise AttributeError(username)

    def create(self, *stages, bake_seconds=0, by=None, **fields):
        """Create a train. Each stage is a list of requests; by default there is one request per stage."""
        specs = [
            StageSpec(change_requests=[request.pk for request in stage], bake_seconds=bake_seconds)
            for stage in stages or [[request] for request in self.requests]
        ]
        return create_train(name="Spring", stages=specs, by=by or self.priya, **fields)


def state_of(row) -> str:
    row.refresh_from_db()
    return row.state


def blockers_of(request: ChangeRequest) -> str:
    return " ".join(check_clearance(ChangeRequest.objects.get(pk=request.pk)).reasons)


def try_to_start(request: ChangeRequest) -> bool:
    """Do what the workers do for the request. Return whether its deployment has started."""
    reevaluate(request.pk, by=get_system_user())
    run_deployment(request.pk, worker="worker")
    return request.deployments.exists()


def deploy(request: ChangeRequest, result: str = "succeeded") -> None:
    assert try_to_start(request), blockers_of(request)
    deployment, omar = request.deployments.get(), factories.person("omar")
    submit_manual_result(deployment.pk, result=result, comment="Checked.", by=omar)
    request.refresh_from_db()


def deploy_and_sweep(*requests: ChangeRequest) -> None:
    for request in requests:
        deploy(request)
        sweep()


def finish_bake(train) -> None:
    train.stages.update(bake_started_at=F("bake_started_at") - timedelta(days=7))
    sweep()


def fire_alert(environment):
    with transaction.atomic():
        return open_finding(
            environment,
            "alert",
            place="Errors",
            sentence="Errors.",
            severity=Severity.HIGH,
            facts={},
        )


def newest_release(world: World) -> Release:
    return world.project.releases.latest("pk")
