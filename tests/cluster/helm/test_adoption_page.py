"""Follow docs/integrations/helm.md step by step, from an empty installation."""

import os
import re
import subprocess
from pathlib import Path

import pytest

from tests.cluster.helm.scenario import HelmScenario
from tests.support.manual_reader import DOCS, open_reader
from tests.support.oci_registry import get_registry, package_chart
from tests.support.programs import find_program

pytestmark = pytest.mark.slow

PAGE = DOCS / "integrations" / "helm.md"
WORKLOADS = """
{{- range $name, $app := .Values.apps }}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: {{ $name }}}
spec:
  selector: {matchLabels: {app: {{ $name }}}}
  template:
    metadata: {labels: {app: {{ $name }}}}
    spec: {containers: [{name: app, image: "{{ $app.image.repository }}:{{ $app.image.tag }}"}]}
{{- end }}
"""
VALUES = """
apps:
  api: {image: {repository: HOST/shop/api, tag: "1.0.0"}}
  cache: {image: {repository: cache.example.com/cache, tag: "7"}}
"""


@pytest.mark.timeout(900)
def test_adoption_takes_eight_steps_as_written(browser, namespace, read, tmp_path):
    registry, shop = get_registry(), HelmScenario(None, namespace, tmp_path)
    files = {"values.yaml": VALUES.replace("HOST", registry.host), "templates/app.yaml": WORKLOADS}
    (tmp_path / "chart.tgz").write_bytes(package_chart("shop", files))
    registry.push_chart("charts/shop", (tmp_path / "chart.tgz").read_bytes())
    image = registry.push_image("shop/api", "1.1.0")
    shop.helm("install", "shop", tmp_path / "chart.tgz", "--wait")
    text, _ = PAGE.read_text().split("\n## Set up a target\n")
    assert re.findall(r"^## (\d+)\.", text, re.MULTILINE) == list("12345678")
    text = text.replace("https://registry.example.com", registry.url)
    text = text.replace("registry.example.com", registry.host)
    text = re.sub(r"(?<=namespace )shop|(?<=namespace: )shop|shop(?=:gatehouse)", namespace, text)

    with open_reader(browser) as reader:
        reader.environment |= {
            "KUBECONFIG": os.environ["TEMPORARY_KUBECONFIG"],
            "OUTGOING_ALLOWED_HOSTS": "127.0.0.1",
            "PATH": f"{Path(find_program('helm')).parent}:{os.environ['PATH']}",
        }
        author = ["-c", "user.name=Alice", "-c", "user.email=alice@example.com"]
        for arguments in (
            ["init", "--quiet", "--initial-branch=main"],
            [*author, "commit", "--allow-empty", "-m", "Start"],
        ):
            subprocess.run(["git", *arguments], cwd=reader.directory, check=True)
        reader.follow(text.replace("run --no-demo", f"run --no-demo --port {reader.port}"))

    api, cache = read("deployments")["items"]
    assert api["spec"]["template"]["spec"]["containers"][0]["image"].endswith(image.digest)
    assert cache["metadata"]["generation"] == 1
    assert shop.statuses() == ["superseded", "deployed"]
