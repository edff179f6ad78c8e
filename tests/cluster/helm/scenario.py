"""A chart in a real registry, and a Helm target for it on the real control plane."""

import json
import os
import subprocess
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path

import pytest

from deployments.actions.import_live_state import import_live_state
from deployments.runner.dry_run import dry_run
from deployments.targets.connection_test import run_pending_test
from releases.actions.approve import approve
from tests import factories
from tests.deployments.scenario import DeploymentScenario, run
from tests.support.oci_registry import get_registry, package_chart, unique_path
from tests.support.programs import find_program

REPOSITORY = "registry.example.com/payments-api"
FILES = {
    "values.yaml": f"""
image: {{repository: {REPOSITORY}, tag: "0.1"}}
greeting: hello
deadline: 600
hook: {{}}
pod: {{}}
extra: ""
""",
    "templates/app.yaml": """
apiVersion: v1
kind: ConfigMap
metadata: {name: settings}
data: {greeting: {{ .Values.greeting | quote }}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: api}
spec:
  progressDeadlineSeconds: {{ .Values.deadline }}
  selector: {matchLabels: {app: api}}
  template:
    metadata: {labels: {app: api}}
    spec:
      containers:
      - name: app
        image: "{{ .Values.image.repository }}:{{ .Values.image.tag }}"
        env: [{name: GREETING, value: {{ .Values.greeting | quote }}}]
      {{- with .Values.pod }}{{ toYaml . | nindent 6 }}{{ end }}
""",
    "templates/hook.yaml": """
{{- with .Values.hook }}
apiVersion: batch/v1
kind: Job
metadata: {name: migrate, annotations: {helm.sh/hook: "pre-install,pre-upgrade"}}
spec:
  {{- toYaml . | nindent 2 }}
  template:
    spec:
      restartPolicy: Never
      containers: [{name: app, image: "{{ $.Values.image.repository }}:{{ $.Values.image.tag }}"}]
{{- end }}
""",
    "templates/extra.yaml": "{{ tpl .Values.extra . }}",
    "templates/test.yaml": """
apiVersion: v1
kind: Pod
metadata: {name: test, annotations: {helm.sh/hook: test}}
spec: {containers: [{name: test, image: busybox}]}
""",
}
ONE_APPROVAL = [{"name": "security", "roles": ["security"], "required": 1}]


def drill(test):
    is_skipped = "GATEHOUSE_TORTURE" not in os.environ
    return pytest.mark.drill(pytest.mark.skipif(is_skipped, reason="runs in `make drills`")(test))


def config_map(name, value="x", **metadata):
    """Return a template. ``value`` can contain template actions."""
    body = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name, **metadata}}
    return json.dumps(body | {"data": {"key": "VALUE"}}).replace("VALUE", value)


@dataclass
class HelmScenario:
    scenario: DeploymentScenario
    namespace: str
    home: Path

    @cached_property
    def archive(self) -> Path:
        path = self.home / "shop.tgz"
        path.write_bytes(package_chart("shop", FILES))
        return path

    @cached_property
    def pushed(self):
        get_registry().configure(self.scenario.project)
        return get_registry().push_chart(unique_path("shop"), self.archive.read_bytes())

    @cached_property
    def release(self):
        """A release with the chart and one image."""
        fields = {"kind": "chart", "uri": self.pushed.uri, "digest": self.pushed.digest}
        return self.scenario.create_release(
            self.scenario.version("shop-chart", **fields), self.scenario.version()
        )

    def set_target(self, cluster, **fields):
        fields = {"namespace": self.namespace, "helm_release": "shop", **fields}
        return self.scenario.set_executor("helm", cluster=cluster, **fields)

    def helm(self, *arguments) -> str:
        """Run Helm as the team does, with the administrator's credentials."""
        environment = {"HOME": str(self.home), "KUBECONFIG": os.environ["TEMPORARY_KUBECONFIG"]}
        command = [find_program("helm"), "-n", self.namespace, *map(str, arguments)]
        result = subprocess.run(
            command, env=environment, capture_output=True, text=True, check=False
        )
        assert not result.returncode, result.stderr
        return result.stdout

    def install(self, *options) -> None:
        self.helm("upgrade", "--install", "shop", self.archive, *options)

    def install_with(self, **values) -> None:
        (self.home / "values.json").write_text(json.dumps(values))
        self.install("-f", self.home / "values.json")

    def import_release(self, cluster):
        """Import the installed release, and return the completed request."""
        command = [find_program("kubectl"), "--kubeconfig", os.environ["TEMPORARY_KUBECONFIG"]]
        command += ["-n", self.namespace, "rollout", "status", "deployment/api", "--timeout=60s"]
        subprocess.run(command, capture_output=True, check=True)
        run_pending_test(self.set_target(cluster, chart_source=self.pushed.uri).pk)
        request = import_live_state(self.scenario.staging, reason="Adopt", by=factories.admin())
        deployment = run(self.approve(request))
        assert deployment.state == "succeeded", deployment.reason
        return request

    def statuses(self) -> list[str]:
        return [row["status"] for row in json.loads(self.helm("history", "shop", "-ojson"))]

    def submit(self, release=None, **values):
        return self.scenario.submit(release=release or self.release, values=values)

    def approve(self, request):
        """Complete the dry run, and approve the request if it needs that."""
        dry_run(request.number)
        request.refresh_from_db()
        assert request.state != "blocked", request.blocking
        if request.state == "awaiting_approval":
            digest = request.statement.digest
            approve(request.number, statement_digest=digest, by=factories.person("sofia"))
        return request

    def deploy(self, release=None, **values):
        return run(self.approve(self.submit(release, **values)))
