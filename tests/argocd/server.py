"""Argo CD's repository server and application controller, on the temporary control plane.

The ``argocd`` program contains both, and selects one by ``ARGOCD_BINARY_NAME`` (argo-cd ``cmd/main.go``).
"""

import json
import os
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

from devkit.launcher.ports import free_port
from devkit.launcher.valkey import ValkeyServer
from tests.support.fake_forge import TOKEN
from tests.support.loopback_server import run_server
from tests.support.programs import find_program
from tests.support.wait import wait_for

ARGOCD = find_program("argocd")
NAMESPACE = "argocd"
_CRDS = Path(__file__).parents[1] / "vendor/gitops/crds.json"
_PROJECT_CRD = {
    "apiVersion": "apiextensions.k8s.io/v1",
    "kind": "CustomResourceDefinition",
    "metadata": {"name": "appprojects.argoproj.io"},
    "spec": {
        "group": "argoproj.io",
        "scope": "Namespaced",
        "names": {"kind": "AppProject", "plural": "appprojects"},
        "versions": [
            {
                "name": "v1alpha1",
                "served": True,
                "storage": True,
                "schema": {
                    "openAPIV3Schema": {
                        "type": "object",
                        "x-kubernetes-preserve-unknown-fields": True,
                    }
                },
            }
        ],
    },
}
_SETTINGS = f"""\
apiVersion: v1
kind: Namespace
metadata: {{name: {NAMESPACE}}}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: argocd-cm
  labels: {{app.kubernetes.io/part-of: argocd}}
---
apiVersion: v1
kind: Secret
metadata:
  name: argocd-secret
  labels: {{app.kubernetes.io/part-of: argocd}}
stringData: {{server.secretkey: only-for-tests}}
---
apiVersion: v1
kind: Secret
metadata:
  name: repositories
  labels: {{argocd.argoproj.io/secret-type: repo-creds}}
stringData: {{url: "http://127.0.0.1", username: argocd, password: {TOKEN}}}
---
apiVersion: argoproj.io/v1alpha1
kind: AppProject
metadata: {{name: default}}
spec:
  sourceRepos: ["*"]
  destinations: [{{server: "*", namespace: "*"}}]
  clusterResourceWhitelist: [{{group: "*", kind: "*"}}]
"""


@contextmanager
def run_argocd(kubectl: Callable[..., Any], kubeconfig: str, home: Path) -> Iterator[None]:
    """Install Argo CD's resources and run its controllers. Their logs are in ``home``."""
    kubectl("apply", "--server-side", "-f", _CRDS, "-f", "-", stdin=json.dumps(_PROJECT_CRD))
    apply = ("apply", "-n", NAMESPACE, "-f", "-")
    wait_for(lambda: kubectl(*apply, stdin=_SETTINGS, check=False).returncode == 0, seconds=120)
    cache = ValkeyServer(home / "valkey", free_port(), "only-for-tests", durable=False)
    cache.configure()
    directories = ("TMPDIR", "ARGOCD_TLS_DATA_PATH", "ARGOCD_SSH_DATA_PATH")
    environment = {
        **dict.fromkeys(("HOME", "ARGOCD_PLUGINSOCKFILEPATH", *directories), str(home)),
        # Git calls argocd for its credentials.
        "PATH": os.pathsep.join([os.environ["PATH"], str(Path(ARGOCD).parent)]),
        "KUBECONFIG": kubeconfig,
        "REDIS_PASSWORD": cache.password,
        "ARGOCD_ASK_PASS_SOCK": str(home / "ask-pass"),
        "ARGOCD_FAKE_IN_CLUSTER": "true",
        "ARGOCD_GPG_ENABLED": "false",
        # With a cache that lags, Argo CD takes the previous Job's result for that of a new hook
        # with the same name (argoproj/argo-cd issue 10077). test_hook_jobs.py sets up that state.
        "ARGOCD_CLUSTER_CACHE_BATCH_EVENTS_PROCESSING": "false",
    }
    port = free_port()
    options = {
        "repo-server": [
            "--address=127.0.0.1",
            f"--port={port}",
            "--metrics-address=127.0.0.1",
            "--revision-cache-expiration=1s",
        ],
        "application-controller": [
            f"--namespace={NAMESPACE}",
            f"--repo-server=127.0.0.1:{port}",
            "--app-resync=2",
            "--app-resync-jitter=0",
            "--repo-error-grace-period-seconds=0",  # by default, it hides errors for three minutes
        ],
    }
    with ExitStack() as stack:
        stack.enter_context(run_server(cache.command(), cache.port, home / "valkey.log"))
        for name, arguments in options.items():
            metrics = free_port()
            command = [ARGOCD, *arguments, f"--redis=127.0.0.1:{cache.port}"]
            command.append(f"--metrics-port={metrics}")
            variables = environment | {"ARGOCD_BINARY_NAME": f"argocd-{name}"}
            stack.enter_context(run_server(command, metrics, home / f"{name}.log", variables))
        yield
