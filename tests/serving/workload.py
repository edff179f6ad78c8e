"""A Deployment that serves an MLflow model, and the accuracy of its predictions."""

import json
import os
import re
import signal
import subprocess
from contextlib import suppress

import httpx

from devkit.launcher.ports import free_port
from tests.support.wait import wait_for

DEPLOYMENT = """\
apiVersion: apps/v1
kind: Deployment
metadata:
  name: api
spec:
  replicas: 1
  selector:
    matchLabels: {{app: api}}
  template:
    metadata:
      labels: {{app: api}}
    spec:
      containers:
        - name: server
          image: "{image}"
          command: [mlflow, models, serve, --env-manager, local, --model-uri, $(MODEL_URI)]
          env:
            - name: MLFLOW_TRACKING_URI
              value: "{mlflow}"
            - name: MODEL_URI
              value: "{model}"
"""


def read_container(kubectl, namespace: str) -> dict:
    """Return the pod template's container, with ``env`` as a mapping. Every pod must match it."""

    def fetch(resource):
        return json.loads(kubectl("get", "-n", namespace, resource, "-ojson").stdout)

    [container] = fetch("deployment/api")["spec"]["template"]["spec"]["containers"]
    pods = [pod for pod in fetch("pods")["items"] if "deletionTimestamp" not in pod["metadata"]]
    running = [(row["image"], row["env"]) for pod in pods for row in pod["spec"]["containers"]]
    assert running == [(container["image"], container["env"])], running
    return container | {"env": {row["name"]: row["value"] for row in container["env"]}}


def measure_accuracy(reader, container: dict, inputs: list, labels: list) -> float:
    """Run the container's command, which the simulated node does not, and score it over HTTP."""
    port, variables = free_port(), container["env"]
    command = [
        re.sub(r"\$\((\w+)\)", lambda match: variables[match[1]], argument)
        for argument in (*container["command"], f"--port={port}")
    ]

    def predict():
        assert server.poll() is None, f"{command} exited"
        url = f"http://127.0.0.1:{port}/invocations"
        with suppress(httpx.ConnectError):
            return httpx.post(url, json={"inputs": inputs}, timeout=120, trust_env=False)
        return None

    with subprocess.Popen(
        command, cwd=reader.directory, env=reader.environment | variables, start_new_session=True
    ) as server:
        try:
            response = wait_for(predict, seconds=180, every=0.5).raise_for_status()
        finally:
            with suppress(ProcessLookupError):
                os.killpg(server.pid, signal.SIGKILL)  # MLflow serves from a child process
    pairs = zip(response.json()["predictions"], labels, strict=True)
    return sum(prediction == label for prediction, label in pairs) / len(labels)
