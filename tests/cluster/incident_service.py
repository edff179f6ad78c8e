"""A service with two images, which Gatehouse deploys to the real control plane."""

import json
from contextlib import contextmanager
from hashlib import sha256

from tests.cluster.failed_rollout import OVERSIZED_PODS, read_digests
from tests.journeys.incidents.service import Service

IMAGES = ("orders-api", "orders-worker")
SCRIPTS = {
    "build.sh": """\
#!/bin/sh -e
mkdir reports
for image in orders-api orders-worker; do
  case $(cat fault) in  # the simulated node reads a pod's fate from its repository
    crash) repository=broken-crash-$image ;;
    hang) repository=broken-ready-$image ;;
    *) repository=$image ;;
  esac
  printf '{"image.name": "registry.example.com/%s", "containerimage.digest": "sha256:%s"}' \\
    $repository "$(printf %s "$image $(cat code)" | sha256sum | cut -c1-64)" > $image.json
  cp -r results reports/$image
done
"""
}
SETTINGS = """\
schema: gatehouse.config/v1
projects:
  - slug: orders
    artifacts: [{name: orders-worker, kind: image}]
    environments:
      - name: production
        target:
          executor: kubernetes
          timeout_seconds: 30
          bindings: [{artifact: orders-worker, workload: orders-worker, container: app}]
"""


def get_digest(image: str, version: str) -> str:
    return "sha256:" + sha256(f"{image} {version}".encode()).hexdigest()


class KubernetesService(Service):
    scripts = SCRIPTS
    build_output = "image.json"

    def __init__(self, people, kubectl, namespace: str) -> None:
        super().__init__(people, "orders")
        self.kubectl, self.namespace = kubectl, namespace

    def choose_target(self) -> None:
        credentials = self.kubectl("config", "view", "--flatten").stdout
        (self.reader.layout.clusters / "main").write_text(credentials)
        self.reader.follow(f"""
            Choose `A new Kubernetes cluster` in **Deployed by**, enter `main` in **Cluster name**,
            enter `main` in **Credentials file**, and enter `{self.namespace}` in **Namespaces**.
        """)

    def finish_setup(self) -> None:
        (self.home / "settings.yaml").write_text(SETTINGS)
        self.run("gatehouse config apply ~/settings.yaml", by="alice")

    def read_version(self, environment: str = "production") -> str:
        """Return the versions of all pods and workloads, which is one version after a rollout."""
        versions = {get_digest(image, tag): tag for image in IMAGES for tag in self.jobs}
        digests = read_digests(self.kubectl, self.namespace)
        return " ".join(sorted({versions.get(digest, digest) for digest in digests}))

    @contextmanager
    def failing_deployments(self):
        self.kubectl("create", "-n", self.namespace, "-f-", stdin=json.dumps(OVERSIZED_PODS))
        yield
        self.kubectl("delete", "-n", self.namespace, "limitrange", "oversized")

    def fix_manually(self, version: str) -> str:
        image = f"app=registry.example.com/orders-api@{get_digest('orders-api', version)}"
        self.kubectl("-n", self.namespace, "set", "image", "deployment/orders-api", image)
        self.kubectl("-n", self.namespace, "rollout", "status", "deployment/orders-api")
        return "--artifact orders-api"
