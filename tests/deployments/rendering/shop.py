"""A chart, and the steps of a change to the environment that renders it."""

import json

from releases.actions.approve import approve
from tests import factories
from tests.deployments.scenario import run
from tests.support.oci_registry import package_chart

ONE_APPROVAL = [{"name": "devs", "title": "Devs", "roles": ["developer"], "required": 1}]
TEMPLATE = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: api}
spec:
  replicas: {{ .Values.replicas | default 1 }}
  template:
    spec:
      containers:
      - name: app
        image: {{ .Values.image }}
        env: [{name: DATABASE_URL, value: "postgres://app:{{ .Values.password }}@db"}]
---
apiVersion: v1
kind: Secret
metadata: {name: db}
data: {password: "{{ .Values.password | default "" | b64enc }}"}
{{- if not .Values.withoutCache }}
---
apiVersion: v1
kind: Service
metadata: {name: cache}
{{- end }}
"""


class Shop:
    def __init__(self, scenario, directory):
        self.scenario, self.directory = scenario, directory
        self.set_chart()
        self.applied = []
        scenario.set_executor("charted")
        scenario.policy("one-approval", approvals=ONE_APPROVAL)
        self.release = scenario.create_release(scenario.version())

    def set_chart(self, template=TEMPLATE):
        archive = package_chart("shop", {"templates/all.yaml": template})
        (self.directory / "chart.tgz").write_bytes(archive)

    @property
    def applied(self):
        return json.loads((self.directory / "applied.json").read_text())

    @applied.setter
    def applied(self, manifests):
        (self.directory / "applied.json").write_text(json.dumps(manifests))

    @property
    def replicas(self):
        return next(item for item in self.applied if item["kind"] == "Deployment")["spec"][
            "replicas"
        ]

    def submit(self, release=None, **fields):
        return self.scenario.submit(release=release or self.release, **fields)

    def approve(self, request):
        digest = request.statement.digest
        approve(request.number, statement_digest=digest, by=factories.person("tom"))
        request.refresh_from_db()

    def finish(self, request):
        if request.state == "awaiting_approval":
            self.approve(request)
        run(request)
        assert request.state == "deployed", (request.state, request.blocking)
        return request

    def deploy(self, release=None, **fields):
        return self.finish(self.submit(release, **fields))
