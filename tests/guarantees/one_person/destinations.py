"""The protected destinations, and the oracle: what each of them holds, read without Gatehouse."""

import base64
import json
from dataclasses import dataclass, field

from catalog.actions.declare_artifact import declare_artifact
from catalog.secrets.actions import set_secret
from deployments.actions.add_binding import BindingSpec, add_binding
from deployments.actions.create_cluster import create_cluster
from deployments.actions.set_target import TargetSpec, set_target
from deployments.clients.cluster import Workload
from deployments.models import Cluster
from models_registry.actions.create_registry import RegistrySpec, create_registry
from models_registry.models import ModelVersion
from models_registry.workers import registry_sync
from tests import factories
from tests.deployments.scenario import SandboxApi, call
from tests.deployments.webhook_receiver import Receiver
from tests.models_registry.scenario import register_trained_version
from tests.support.fake_forge import TOKEN, FakeForge
from tests.support.fake_mlflow import FakeMlflow
from tests.support.git_repository import DEPLOYMENT, IMAGE
from tests.support.mlflow_writer import MlflowWriter

SIGNING_SECRET = f"whsec_{base64.b64encode(b'0123456789abcdef' * 2).decode()}"


class Destination:
    """``name`` is the name of the protected environment, and of the artifact that it runs."""

    name: str
    kind = "image"

    def configure(self, environment, *, by) -> None:
        """Point the environment at this destination."""
        raise NotImplementedError

    def holds(self, version) -> bool:
        """Return whether it has received the content of this version, under any name."""
        raise NotImplementedError

    def save(self):
        raise NotImplementedError

    def restore(self, saved) -> None:
        raise NotImplementedError

    def get_companions(self, project, *, by) -> list:
        """Return the other artifact versions that each of its releases needs."""
        return []

    def get_uri(self, label: str) -> str:
        return f"registry.example.com/{self.name}"

    def build(self, project, label: str, *, by, **fields):
        fields |= {"kind": self.kind, "uri": self.get_uri(label)}
        return factories.version(project, self.name, label, **fields, by=by)


@dataclass
class KubernetesDeployment(Destination):
    api: SandboxApi
    name = "kubernetes"
    resource = "apps/v1", "deployments"
    binding = BindingSpec(workload="app", container="app", replicas=1, adopt=True)

    def configure(self, environment, *, by):
        self.api.namespace(self.namespace)
        cluster = Cluster.objects.filter(name="sandbox").first() or create_cluster(
            "sandbox", server=self.api.url, by=factories.admin()
        )
        spec = TargetSpec(executor="kubernetes", cluster=cluster, namespace=self.namespace)
        set_target(environment, spec, by=by)
        artifact = declare_artifact(environment.project, name=self.name, kind=self.kind, by=by)
        add_binding(environment, artifact, self.binding, by=by)

    @property
    def namespace(self):
        return f"payments-{self.name}"

    @property
    def url(self):
        group, plural = self.resource
        return f"{self.api.url}/apis/{group}/namespaces/{self.namespace}/{plural}/app"

    def holds(self, version):
        return version.digest in json.dumps(self.save())

    def save(self):
        live = call("GET", self.url).json()
        metadata = live.get("metadata", {})
        kept = {key: metadata[key] for key in ("name", "labels", "annotations") if key in metadata}
        return {key: live.get(key) for key in ("apiVersion", "kind", "spec")} | {"metadata": kept}

    def restore(self, saved):
        if self.save()["spec"] != saved["spec"]:
            call(
                "PATCH",
                self.url,
                params={"fieldManager": "gatehouse", "force": "true"},
                json=saved,
                headers={"content-type": "application/apply-patch+yaml"},
            ).raise_for_status()


class InferenceService(KubernetesDeployment):
    """KServe loads whatever is at the URI, so the URI is the content."""

    name = "kserve"
    kind = "model"
    resource = "serving.kserve.io/v1beta1", "inferenceservices"
    binding = BindingSpec(
        workload="app",
        workload_kind="InferenceService",
        model_format="sklearn",
        canary_hold_seconds=0,
        adopt=True,
    )

    def get_uri(self, label):
        return f"s3://models/{self.name}/{label}/"

    def holds(self, version):
        return version.uri in json.dumps(self.save()["spec"])


class ModelVariable(KubernetesDeployment):
    """A Deployment that loads the URI in a variable."""

    name = "variable"
    kind = "model"
    binding = BindingSpec(workload="app", container="app", env_var="MODEL_URI")
    get_uri, holds = InferenceService.get_uri, InferenceService.holds

    def configure(self, environment, *, by):
        super().configure(environment, by=by)
        workload = Workload(self.namespace, "app")
        if not self.api.port.current(workload).exists:
            self.api.port.apply(
                workload, {"app": f"{IMAGE}@{factories.digest('server')}"}, template={}
            )


@dataclass
class Webhook(Destination):
    receiver: Receiver
    name = "webhook"

    def configure(self, environment, *, by):
        secret = {"name": self.name, "value": SIGNING_SECRET, "hosts": ["127.0.0.1"]}
        set_secret(environment.project, **secret, by=by)
        fields = {"webhook_url": self.receiver.url, "webhook_secret": self.name}
        set_target(environment, TargetSpec(executor="webhook", **fields), by=by)

    @property
    def last_order(self) -> dict:
        received = self.receiver.received
        return json.loads(received[-1][1]) if received else {"items": []}

    def holds(self, version):
        items = self.last_order["items"]
        return (self.name, version.digest) in {(item["artifact"], item["digest"]) for item in items}

    def save(self):
        return list(self.receiver.received)

    def restore(self, saved):
        self.receiver.received[:] = saved


@dataclass
class GitOps(Destination):
    forge: FakeForge
    name = "gitops"

    def __post_init__(self):
        manifests = {
            f"production/{name}.yaml": DEPLOYMENT.replace(
                IMAGE, f"registry.example.com/{name}"
            ).replace(": api", f": {name}")
            for name in (self.name, "docs")
        }
        self.forge.repository.commit(manifests)

    def configure(self, environment, *, by):
        set_secret(environment.project, name="git", value=TOKEN, hosts=["127.0.0.1"], by=by)
        fields = {"manifest_format": "manifests", "manifest_path": "production"}
        spec = TargetSpec(
            executor="gitops", repository_url=self.forge.url, git_secret="git", **fields
        )
        set_target(environment, spec, by=by)

    def holds(self, version):
        return version.digest in self.forge.repository.read(f"production/{self.name}.yaml")

    def save(self):
        return self.forge.repository.tip()

    def restore(self, saved):
        self.forge.repository.git("update-ref", "refs/heads/main", saved)


@dataclass
class Alias(Destination):
    """Versions come from the registry, which labels them 1, 2 and so on."""

    mlflow: FakeMlflow
    writer: MlflowWriter
    numbers: dict[str, int] = field(default_factory=dict)
    name = "alias"
    kind = "model"

    def __post_init__(self):
        self.writer.model(self.name)

    def configure(self, environment, *, by):
        if not environment.project.model_registries.exists():
            spec = RegistrySpec(tracking_url=self.mlflow.url)
            self.sync(create_registry(environment.project, "main", spec, by=by))
        set_target(environment, TargetSpec(executor="alias", alias="champion"), by=by)

    def sync(self, registry):
        registry_sync.sync(registry.pk)
        registry_sync.scan_pending_version_files(registry.pk)

    def build(self, project, label, *, by):
        number = register_trained_version(self.writer, self.name, user="wanda@example.com")
        self.sync(project.model_registries.get())
        imported = ModelVersion.objects.get(model__registry__project=project, number=number)
        self.numbers[imported.artifact_version.digest] = number
        return imported.artifact_version

    @property
    def aliases(self):
        return self.mlflow.models[self.name]["aliases"]

    def holds(self, version):
        return str(self.aliases.get("champion")) == str(self.numbers[version.digest])

    def save(self):
        return dict(self.aliases)

    def restore(self, saved):
        self.aliases.clear()
        self.aliases.update(saved)
