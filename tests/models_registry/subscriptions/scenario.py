"""A team whose new model versions go through staging to production under the model preset."""

import json
from datetime import timedelta

from django.utils import timezone

from catalog.actions.update_environment import update_environment
from deployments.actions.set_target import TargetSpec, set_target
from deployments.actions.submit_manual_result import submit_manual_result
from deployments.runner.deploy import run_deployment
from deployments.runner.model_metrics import enqueue_metric_refreshes, refresh_due_metrics
from models_registry.actions.create_registry import RegistrySpec, create_registry
from models_registry.actions.vouch import vouch_for_version
from models_registry.inventory.actions.save_record import save_inventory_record
from models_registry.models import Sync
from releases.actions.activate_policy import activate_policy
from releases.actions.create_release import create_release
from releases.actions.model_subscriptions import set_model_subscription
from releases.actions.submit import submit
from releases.changes.list_rows import is_listed
from releases.models import ChangeRequest, ModelSubscription
from releases.state_history.reader import find_current_items
from releases.tasks import sweep
from tests import factories
from tests.models_registry.scenario import RegistryScenario
from tests.releases.team import Team

HOLDOUT, TRAINING = ("holdout", "11111111"), ("train", "22222222")
COLUMNS = ("income", "age")
PAUSE = 60


class SubscribedTeam(Team):
    """Ann and Ben are engineers, Mei trains and owns the model, and Rita reviews it.

    Both environments run the first model, with an accuracy of 0.85, and the first image.
    """

    def __init__(self, writer, *, pause=PAUSE, has_image=True, **changes) -> None:
        roles = [("rita", "risk"), ("mei", "data-scientist")]
        changes.setdefault("requires", {"verified_in": ["staging"]})
        super().__init__(2, "model-and-service", protected=False, roles=roles, **changes)
        self.writer, self.staging = writer, self.project.environments.get(name="staging")
        set_target(self.staging, TargetSpec(executor="manual"), by=self.admin)
        document = {"schema": "gatehouse.policy/v1", "gates": [], "approvals": []}
        document["separation_of_duties"] = {"unknown_authors": "allow"}
        activate_policy(self.staging, factories.policy("open", document), by=self.admin)
        update_environment(self.production, auto_promote=True, by=self.admin)
        spec = RegistrySpec(tracking_url=writer.url, name_pattern="credit")
        self.mlflow = RegistryScenario(
            self.project, create_registry(self.project, "main", spec, by=self.admin)
        )
        writer.model("credit")
        first = [self.train(0.85).artifact_version, *([self.build("ben")] if has_image else [])]
        save_inventory_record(self.project, "credit", {"owner": self.mei}, by=self.admin)
        self.model = self.mlflow.model("credit")
        set_model_subscription(self.model, is_active=True, pause_seconds=pause, by=self.admin)
        self.protect()
        self.stage(*first)
        self.approve_all()

    def train(self, accuracy=None, dataset=HOLDOUT, *, columns=COLUMNS, key="accuracy"):
        """Log, register, import and vouch for a model."""
        run_id = self.writer.run(user="mei@example.com")
        model_id = self.writer.logged_model(run_id)
        if accuracy is not None:
            self.writer.measure(run_id, model_id, (key, accuracy, 0), dataset=dataset)
        inputs = json.dumps([{"type": "double", "name": name} for name in columns])
        mlmodel = f"model_id: {model_id}\nsignature:\n  inputs: '{inputs}'\n"
        self.writer.file(f"0/models/{model_id}/artifacts/MLmodel", mlmodel.encode())
        number = self.writer.version("credit", source=f"models:/{model_id}", run_id=run_id)
        self.mlflow.sync()
        vouch_for_version(self.mlflow.version("credit", number), by=self.mei)
        return self.mlflow.version("credit", number)

    def evaluate(self, version, value, dataset=HOLDOUT):
        run_id = self.writer.run()
        self.writer.measure(
            run_id, version.mlflow_model_id, ("accuracy", value, 0), dataset=dataset
        )

    def stage(self, *versions, by=None, **fields):
        """Request them together in staging, and let the workers finish."""
        ids, by = [row.pk for row in versions], by or self.ci
        label = f"2026.{next(self.numbers)}"
        release = create_release(self.project, version=label, artifact_versions=ids, by=by)
        request = submit(release, self.staging, by=by, **fields)
        self.work()
        return request

    def pause(self, *, deploys=True):
        """Let the pause pass, and the workers finish."""
        Sync.objects.update(succeeded_at=timezone.now() + timedelta(seconds=PAUSE))
        self.work(deploys=deploys)

    def work(self, *, deploys=True):
        """Run the periodic jobs and the deployments until nothing changes."""
        states = None
        while states != (states := list(ChangeRequest.objects.values_list("number", "state"))):
            enqueue_metric_refreshes()
            refresh_due_metrics(self.mlflow.registry.pk)
            ChangeRequest.objects.open().update(check_again_at=timezone.now())
            ModelSubscription.objects.exclude(reconsider_at=None).update(
                reconsider_at=timezone.now()
            )
            sweep()
            for request in ChangeRequest.objects.queued() if deploys else ():
                self._deploy(request)

    def _deploy(self, request):
        run_deployment(request.number, worker="celery@one")
        if deployment := request.deployments.first():
            submit_manual_result(deployment.pk, result="succeeded", comment="Done.", by=self.ann)

    def approve_all(self) -> list[str]:
        """Give production's request the decisions that it asks for, and return who gave them."""
        request, names = self.waiting, []
        for user in (self.rita, self.ann, self.ben, self.mei):
            if user.pk in request.waiting_for:
                can_only_endorse = is_listed(request.rules, "can_confirm", user)
                (self.endorse if can_only_endorse else self.approve)(request, user)
                names.append(user.username)
        self.work()
        return names

    @property
    def waiting(self):
        """The only open request."""
        return ChangeRequest.objects.open().get()

    @property
    def open_requests(self) -> list[tuple[str, str, str]]:
        return [
            (
                row.environment.name,
                ", ".join(map(str, row.release.artifact_versions.all())),
                row.state,
            )
            for row in ChangeRequest.objects.open().order_by("number")
        ]

    @property
    def models(self) -> tuple[str, ...]:
        """The versions in staging and production."""
        return tuple(
            item.version.version
            for environment in (self.staging, self.production)
            for item in find_current_items([environment.pk])
            if item.version.artifact.kind == "model"
        )

    def read_inbox(self, user) -> str:
        return " ".join(self.browser(user).get("/").text.split())


def get_risks(request) -> dict:
    return {risk["code"]: risk for risk in request.risks}
