"""A team that deploys MLflow 3 models to protected production."""

from deployments.runner.model_metrics import enqueue_metric_refreshes, refresh_due_metrics
from deployments.runner.model_plots import import_due_plots
from models_registry.actions.create_registry import RegistrySpec, create_registry
from models_registry.actions.vouch import vouch_for_version
from models_registry.models import ModelVersion
from tests.models_registry.scenario import MLMODEL, RegistryScenario
from tests.releases.team import Team

HOLDOUT, TRAINING = ("holdout", "11111111"), ("train", "22222222")


def comparison_gate(**fields):
    metric = {"metric": "accuracy", "greater_is_better": True, "threshold": "0.8", **fields}
    return {"name": "quality", "compare": {"metrics": [metric], "no_champion": "pass"}}


def expression_gate(expression="evidence.accuracy >= 0.8", **fields):
    return {"name": "quality", "evidence": "metrics", "expression": expression, **fields}


class ModelTeam(Team):
    """Cai trains the models."""

    def __init__(self, writer, *gates, name="credit"):
        super().__init__(roles=[("vera", "validator")], gates=list(gates))
        self.writer, self.name = writer, name
        spec = RegistrySpec(tracking_url=writer.url, name_pattern=f"{name}*")
        self.mlflow = RegistryScenario(
            self.project, create_registry(self.project, "main", spec, by=self.admin)
        )
        writer.model(name)

    def train(self, accuracy=None, dataset=HOLDOUT):
        """Log, register, import and vouch for a model."""
        run_id = self.writer.run(user="cai@example.com")
        model_id = self.writer.logged_model(run_id)
        if accuracy is not None:
            self.writer.measure(run_id, model_id, ("accuracy", accuracy, 0), dataset=dataset)
        self.writer.file(
            f"0/models/{model_id}/artifacts/MLmodel", f"{MLMODEL}model_id: {model_id}".encode()
        )
        number = self.writer.version(self.name, source=f"models:/{model_id}", run_id=run_id)
        self.mlflow.sync()
        vouch_for_version(self.mlflow.version(self.name, number), by=self.cai)
        return self.mlflow.version(self.name, number)

    def evaluate(self, version, value, dataset=HOLDOUT, key="accuracy"):
        self.writer.measure(
            self.writer.run(), version.mlflow_model_id, (key, value, 0), dataset=dataset
        )

    def submit(self, version, **fields):
        """Submit a request, and do the work that it queues."""
        request = self.request(version.artifact_version, **fields)
        refresh_due_metrics(self.mlflow.registry.pk)
        return self.refresh(request)

    def poll(self, request=None):
        """Run the periodic sweep and its jobs."""
        enqueue_metric_refreshes()
        refresh_due_metrics(self.mlflow.registry.pk)
        import_due_plots(self.mlflow.registry.pk)
        return request and self.refresh(request)


def store_as_released(version, accuracy=None):
    """Leave the version as 0.4.0 did, optionally with the run's value instead of the model's."""
    wrong = (
        {}
        if accuracy is None
        else {"metrics": [{"key": "accuracy", "value": accuracy, "step": 0, "at": 1}]}
    )
    ModelVersion.objects.filter(pk=version.pk).update(
        metrics_read_at=None, metrics_checked_at=None, metrics_due_at=None, **wrong
    )


def get_risks(request):
    return {risk["code"]: risk["message"] for risk in request.risks}
