"""What the chart renders, and which values it rejects."""

import re
import shutil
import subprocess
import tomllib

import pytest
import yaml

from assurance.packs.signing_key import load_or_create_pack_key
from audit.signer.keys import KeyFile
from tests.support import chart
from tests.support.chart import CHART, CHECKOUT, get_environment, get_pod_specs, render, run_helm

pytestmark = chart.requires_helm

BACKUPS = {"backup": {"enabled": True, "existingClaim": "backups"}}
APPLICATION = {"secret_key", "privacy_key", "database_url", "redis_url"}
S3 = {"s3_access_key_id", "s3_secret_access_key"}


def get_secret_keys(spec):
    [volume] = (volume for volume in spec["volumes"] if "projected" in volume)
    sources = volume["projected"]["sources"]
    return {item["key"] for source in sources for item in source["secret"]["items"]}


def test_minimal_values_fit_in_15_lines_and_pass_lint():
    assert len(chart.MINIMAL_VALUES.splitlines()) <= 15
    result = run_helm("lint", "--strict", str(CHART))
    assert result.returncode == 0, result.stdout


def test_chart_has_the_version_of_the_project():
    version = tomllib.loads((CHECKOUT / "pyproject.toml").read_text())["project"]["version"]
    metadata = yaml.safe_load((CHART / "Chart.yaml").read_text())
    assert metadata["version"] == metadata["appVersion"] == version


def test_every_example_in_the_manual_renders():
    manual = (CHECKOUT / "docs/administration/helm.md").read_text()
    for example in re.findall(r"```yaml\n(.*?)```", manual, re.DOTALL):
        assert render(yaml.safe_load(example))


def test_each_pod_gets_only_the_secrets_that_it_needs():
    specs = get_pod_specs(render(BACKUPS) | render(BACKUPS | {"restore": {"file": "a.tar"}}))
    assert {name: get_secret_keys(spec) for name, spec in specs.items()} == {
        "web": APPLICATION | S3 | {"metrics_token"},
        "worker-default": APPLICATION | S3 | {"pack_key"},
        "worker-deployments": APPLICATION | S3 | {"pack_key"},
        "background": APPLICATION | S3 | {"database_signer_url"},
        "sequencer": S3 | {"database_sequencer_url"},
        "signer": S3 | {"database_signer_url", "signer_key"},
        "migrate": APPLICATION | {"database_owner_url"},
        "backup": APPLICATION | S3 | {"database_owner_url"},
        "restore": APPLICATION | S3 | {"database_owner_url", "signer_key", "pack_key"},
    }
    for spec in specs.values():
        assert spec["automountServiceAccountToken"] is False
        assert spec["containers"][0]["securityContext"]["readOnlyRootFilesystem"] is True


def test_only_workers_and_background_can_get_an_api_token():
    values = BACKUPS | {"serviceAccount": {"mountToken": True}}
    specs = get_pod_specs(render(values) | render(values | {"restore": {"file": "a.tar"}}))
    mounted = {name for name, spec in specs.items() if spec["automountServiceAccountToken"]}
    assert mounted == {"worker-default", "worker-deployments", "background"}


def test_signer_can_have_its_own_service_account():
    def get_accounts(values):
        specs = get_pod_specs(render(values))
        return specs["signer"]["serviceAccountName"], specs["web"]["serviceAccountName"]

    shared, web = get_accounts({})
    assert shared == web
    assert get_accounts({"signer": {"serviceAccount": {"name": "own"}}}) == ("own", web)
    role = {"eks.amazonaws.com/role-arn": "arn:aws:iam::123456789012:role/signer"}
    values = {"signer": {"serviceAccount": {"create": True, "annotations": role}}}
    assert get_accounts(values) == (f"{web}-signer", web)
    assert {
        item["metadata"]["name"]: item["metadata"].get("annotations")
        for item in render(values).values()
        if item["kind"] == "ServiceAccount"
    } == {web: None, f"{web}-signer": role}


def test_every_documented_setting_can_be_passed():
    reference = (CHECKOUT / "docs/reference/settings.md").read_text()
    names = set(re.findall(r"^\| `([A-Z0-9_]+)` \|", reference, re.MULTILINE))
    schema = yaml.safe_load((CHART / "values.schema.json").read_text())
    [pattern] = schema["definitions"]["settings"]["patternProperties"]
    secret = {name for name in names if re.search(pattern, name)}
    assert {"SECRET_KEY", "DATABASE_OWNER_URL", "EMAIL_HOST_PASSWORD"} <= secret < names
    values = {
        "settings": dict.fromkeys(names - secret, "given"),
        "secrets": {name: {"secret": "given", "key": "value"} for name in secret},
    }
    passed = set()
    for spec in get_pod_specs(render(values)).values():
        for name, value in get_environment(spec).items():
            passed.add(name if value == "given" else name.removesuffix("_FILE"))
    assert names <= passed


def test_chart_knows_the_name_of_every_setting():
    sections = tomllib.loads((CHECKOUT / "devkit/docs/settings.toml").read_text())
    names = sorted({name for section in sections.values() for name in section})
    assert (CHART / "setting-names.txt").read_text().split() == names


def test_notes_warn_about_unknown_settings(tmp_path):
    """``helm template`` omits the notes, so a copy of the chart renders them as a manifest."""
    copy = shutil.copytree(CHART, tmp_path / "gatehouse")
    notes = (CHART / "templates/NOTES.txt").read_text()
    (copy / "templates/shown.yaml").write_text(
        '{{ define "notes" }}' + notes + '{{ end }}notes: {{ include "notes" . | toJson }}'
    )
    values = {
        "settings": {"EMAIL_HOTS": "a", "EMAIL_PORT": 25, "AWS_REGION": "b"},
        "web": {"settings": {"LOG_LEVL": "DEBUG", "EMAIL_HOTS": "a"}},
        "workers": {"default": {"settings": {"LOG_JSNO": True}}},
    }
    result = run_helm("template", str(copy), "--show-only=templates/shown.yaml", values=values)
    assert result.returncode == 0, result.stderr
    warned = re.findall(r"^WARNING: (\w+)", yaml.safe_load(result.stdout)["notes"], re.MULTILINE)
    assert warned == ["EMAIL_HOTS", "LOG_JSNO", "LOG_LEVL"]


def test_values_are_formatted_as_the_settings_expect():
    settings = {"EMAIL_USE_TLS": False, "EVIDENCE_MAX_BYTES": 67108864, "ALLOWED_HOSTS": ["a", "b"]}
    values = {"settings": settings, "web": {"threads": 16, "settings": {"LOG_LEVEL": "DEBUG"}}}
    specs = get_pod_specs(render(values))
    assert get_environment(specs["web"]).items() >= {
        ("EMAIL_USE_TLS", "False"),
        ("EVIDENCE_MAX_BYTES", "67108864"),
        ("ALLOWED_HOSTS", "a,b"),
        ("WEB_THREADS", "16"),
        ("LOG_LEVEL", "DEBUG"),
    }
    assert "--threads=16" in specs["web"]["containers"][0]["command"]
    assert "LOG_LEVEL" not in get_environment(specs["background"])


def test_secret_directories_reach_only_their_readers_and_a_ca_reaches_all():
    mounts = {
        "GATE_SECRETS_DIR": {"secret": "gates"},
        "EXTRA_CA_FILE": {"configMap": "corporate", "key": "ca.crt"},
    }
    for name, spec in get_pod_specs(render({"mounts": mounts})).items():
        assert get_environment(spec)["EXTRA_CA_FILE"] == "/etc/gatehouse/extra-ca-file/ca.crt"
        volumes = {volume["name"] for volume in spec["volumes"]}
        assert ("gate-secrets-dir" in volumes) == (name == "web")


def test_autoscaler_replaces_the_replica_count():
    objects = render({"web": {"autoscaling": {"enabled": True}}, "background": {"replicas": 0}})
    target = objects["HorizontalPodAutoscaler", "gatehouse-web"]["spec"]["scaleTargetRef"]
    assert "replicas" not in objects[target["kind"], target["name"]]["spec"]
    assert objects["Deployment", "gatehouse-background"]["spec"]["replicas"] == 0


def test_restore_runs_alone():
    objects = render(BACKUPS | {"restore": {"file": "a.tar", "args": ["--replace"]}})
    [(name, spec)] = get_pod_specs(objects).items()
    assert name == "restore"
    assert spec["containers"][0]["command"][-2:] == [
        "/var/lib/gatehouse/backups/a.tar",
        "--replace",
    ]


@pytest.mark.parametrize(
    ("values", "message"),
    [
        ({"host": ""}, "/host"),
        ({"host": "https://gatehouse.example.com"}, "/host"),
        ({"storage": {"bucket": ""}}, "/storage/bucket"),
        ({"ingres": {"enabled": False}}, "ingres"),
        ({"web": {"replica": 3}}, "replica"),
        ({"signer": {"replicas": 2}}, "replicas"),
        ({"signer": {"serviceAccount": {"mountToken": True}}}, "mountToken"),
        ({"settings": {"EMAIL_HOST_PASSWORD": "plain"}}, "/settings/EMAIL_HOST_PASSWORD"),
        ({"settings": {"DATABASE_PASSWORD_FALLBACK": "plain"}}, "DATABASE_PASSWORD_FALLBACK"),
        ({"secrets": {"SIGNER_KEY_FILE": {"components": ["web"]}}}, "/secrets/SIGNER_KEY_FILE"),
        ({"secrets": {"PACK_KEY_FILE": None}}, "PACK_KEY_FILE"),
        ({"mounts": {"CONTROLS_DIR": {"key": "a"}}}, "/mounts/CONTROLS_DIR"),
        ({"pods": {"securityContext": {"runAsUser": 0}}}, "runAsUser"),
        ({"workers": {"deployments": None}}, "No worker serves the queue carry_out"),
        ({"backup": {"enabled": True}}, "Set backup.existingClaim"),
    ],
)
def test_invalid_values_are_rejected(values, message):
    result = run_helm("template", "gatehouse", str(CHART), values=values)
    assert result.returncode == 1
    assert message in result.stderr


def test_key_script_creates_usable_keys_and_never_replaces_them(tmp_path):
    keys = chart.create_keys("gatehouse.example.com", tmp_path)
    assert set(keys) == {"secret_key", "privacy_key", "signer_key", "pack_key", "metrics_token"}
    assert {path.stat().st_mode & 0o777 for path in tmp_path.iterdir()} == {0o600}
    assert KeyFile(tmp_path / "signer_key").name == "gatehouse.example.com/gatehouse"
    assert load_or_create_pack_key(tmp_path / "pack_key").fingerprint
    with pytest.raises(subprocess.CalledProcessError) as error:
        chart.create_keys("other.example.com", tmp_path)
    assert b"the key of another log" in error.value.stderr
    assert chart.create_keys("gatehouse.example.com", tmp_path) == keys
