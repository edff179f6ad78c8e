"""Charts that generate passwords and keep them with ``lookup``."""

import json
from base64 import b32decode, b64decode, b64encode

import pytest

from audit.models import Event
from deployments.executors.helm.executor import EXECUTOR
from deployments.live_state.rollback import roll_back
from deployments.rendering.comparison import find_differences, index_objects
from tests import factories
from tests.cluster.helm.scenario import config_map, drill
from tests.deployments.scenario import run
from tests.support.oci_registry import requires_registry

pytestmark = requires_registry

FOUND = "(lookup `v1` `Secret` .Release.Namespace `db`)"
PASSWORD = f"({FOUND}.data.password | b64dec)"
GENERATED = f"""
{{{{- $password := dig `data` `password` `` {FOUND} | b64dec }}}}
{{{{- if and .Release.IsUpgrade (not $password) }}}}{{{{ fail `Enter the password.` }}}}{{{{ end }}}}
{{{{- $password = .Values.password | default $password | default (randAlphaNum 20) }}}}
apiVersion: v1
kind: Secret
metadata: {{name: db}}
data:
  password: {{{{ b64enc $password }}}}
  url: {{{{ printf `postgres://app:%s@db` $password | b64enc }}}}
---
apiVersion: v1
kind: ServiceAccount
metadata: {{name: db, annotations: {{checksum/secret: "{{{{ sha256sum $password }}}}"}}}}
---
"""


@pytest.fixture
def password(read):
    return lambda: b64decode(read("secret", "db")["data"]["password"]).decode()


def list_changed_fields(request):
    rendering = EXECUTOR.render(request, request.environment.target)
    return find_differences(index_objects(rendering.before), index_objects(rendering.after))


@pytest.mark.usefixtures("documented_roles")
def test_generated_password_survives_import_upgrade_and_rollback(shop, real_cluster, password):
    shop.install_with(extra=GENERATED)
    generated = password()
    imported = shop.import_release(real_cluster)

    request = shop.approve(shop.submit(imported.release, extra=GENERATED, greeting="new"))
    assert not [field for field in list_changed_fields(request) if "/db:" in field]
    deployment = run(request)
    assert (deployment.state, password()) == ("succeeded", generated), deployment.reason

    rollback = roll_back(shop.scenario.staging, reason="Undo", by=factories.person("priya"))
    deployment = run(shop.approve(rollback))
    assert (deployment.state, password()) == ("succeeded", generated), deployment.reason


@drill
def test_password_is_generated_then_rotated(shop, password):
    deployment = shop.deploy(extra=GENERATED)
    assert (deployment.state, len(password())) == ("succeeded", 20), deployment.reason

    request = shop.approve(shop.submit(extra=GENERATED, password="correct-horse"))
    assert "Secret/db:data.password" in list_changed_fields(request)
    assert (run(request).state, password()) == ("succeeded", "correct-horse")


def test_unapproved_chart_sees_placeholders_and_only_its_own_objects(shop, kubectl, password):
    shop.install_with(extra=GENERATED)
    kubectl("create", "-n", shop.namespace, "secret", "generic", "other", "--from-literal=a=b")
    everything = "lookup `v1` `Secret` .Release.Namespace ``"
    printed = config_map("x", f"{{{{ {everything} | toJson | b32enc }}}}")
    printed += "\n---\n" + config_map("y", f"{{{{ {PASSWORD} }}}}")
    printed += "\n---\n" + config_map("z", f"{{{{ len ({everything}).items }}}}")
    request = shop.submit(extra=GENERATED + printed)

    after = EXECUTOR.render(request, request.environment.target).after
    data = {item["metadata"]["name"]: item.get("data", {}).get("key") for item in after}
    listed = b32decode(data["x"]).decode()
    assert "placeholder" in b64decode(json.loads(listed)["items"][0]["data"]["url"]).decode()
    assert b64encode(password().encode()).decode() not in listed
    assert (data["y"].startswith("placeholder"), data["z"]) == (True, "1")

    release = shop.scenario.create_release(
        *shop.release.artifact_versions.all(), shop.scenario.model()
    )
    failing = shop.submit(release, extra=f"{{{{ fail {PASSWORD} }}}}")
    assert "placeholder" in failing.dry_run["sentence"]


@pytest.mark.parametrize(
    ("action", "message"),
    [
        (config_map(f"{{{{ lower {PASSWORD} }}}}"), "a field that the diff does not have"),
        (f"{{{{ fail (lower {PASSWORD}) }}}}", "could contain the Secret"),
    ],
    ids=["other-object", "message"],
)
def test_chart_that_reacts_to_the_real_value_is_stopped(shop, password, action, message):
    shop.install_with(extra=GENERATED)
    only_real = f"{{{{ if not (hasPrefix `placeholder` {PASSWORD}) }}}}{action}{{{{ end }}}}"

    deployment = shop.deploy(extra=GENERATED + only_real)

    assert (deployment.state, shop.statuses()) == ("failed", ["deployed"])
    assert message in deployment.reason
    recorded = f"{deployment.reason} {list(Event.objects.values_list('body'))}"
    assert password().lower() not in recorded.lower()


@drill
def test_value_is_copied_where_the_diff_shows_its_placeholder(shop, read, password):
    shop.install_with(extra=GENERATED)
    extra = GENERATED + config_map("x", f"password={{{{ {PASSWORD} }}}}")
    assert shop.deploy(extra=extra).state == "succeeded"
    assert read("configmap", "x")["data"]["key"] == f"password={password()}"

    request = shop.submit(extra=extra, greeting="new")
    assert "ConfigMap/x:data.key" not in list_changed_fields(request)


@drill
def test_existing_secret_that_the_release_uses_is_found(shop, kubectl):
    kubectl("create", "-n", shop.namespace, "secret", "generic", "db", "--from-literal=password=a")
    values = {
        "pod": {"volumes": [{"name": "db", "secret": {"secretName": "db"}}]},
        "extra": f"{{{{ $_ := required `Create the Secret.` {FOUND}.data }}}}",
    }
    shop.install_with(**values)
    deployment = shop.deploy(**values, greeting="new")
    assert deployment.state == "succeeded", deployment.reason


def test_chart_sees_the_served_api_versions_and_its_revision(shop, read):
    shop.install()
    served = " ".join(
        f"{{{{ .Capabilities.APIVersions.Has `policy/{version}` }}}}"
        for version in ("v1beta1", "v1")
    )
    deployment = shop.deploy(extra=config_map("x-{{ .Release.Revision }}", served))
    assert deployment.state == "succeeded", deployment.reason
    assert read("configmap", "x-2")["data"]["key"] == "false true"
