"""Static checks of the Dockerfile and the Compose file, without a container engine."""

import json
import os
import re
import shutil
import stat
import subprocess
import tomllib
from pathlib import Path

import pytest
import yaml
from django.core.exceptions import ImproperlyConfigured

from devkit.docs.settings import DESCRIPTIONS
from portal.settings import env
from tests.support.programs import find_program

CHECKOUT = Path(__file__).resolve().parent.parent.parent
COMPOSE = yaml.safe_load((CHECKOUT / "docker-compose.yml").read_text())
SERVICES = COMPOSE["services"]
COMPOSE_PROGRAM = find_program("docker-compose")
DOCKERFILE = (CHECKOUT / "Dockerfile").read_text()
OWN_SERVICES = sorted(SERVICES.keys() - {"postgres", "valkey"})
SEPARATE = {"beat", "watcher", "notifier", "streamer", "courier"}
DEFAULT = {name: service for name, service in SERVICES.items() if "profiles" not in service}


def test_compose_defines_every_process():
    processes = {"postgres", "valkey", "web", "worker", "background", "sequencer", "signer"}
    assert DEFAULT.keys() == processes | {"migrate", "mlflow"}
    assert SERVICES.keys() - DEFAULT.keys() == SEPARATE | {"backup"}


@pytest.mark.requires(COMPOSE_PROGRAM, reason="docker-compose is not installed")
def test_compose_passes_on_every_documented_setting(tmp_path):
    sections = tomllib.loads(DESCRIPTIONS.read_text())
    names = {name for title, section in sections.items() if title != "defaults" for name in section}
    (tmp_path / "docker-compose.yml").write_bytes((CHECKOUT / "docker-compose.yml").read_bytes())
    (tmp_path / ".env").write_text("".join(f"{name}=from-{name}\n" for name in names))
    result = subprocess.run(
        [COMPOSE_PROGRAM, "config", "--format", "json"],
        cwd=tmp_path, env={"HOME": str(tmp_path)}, capture_output=True, text=True, check=True,
    )  # fmt: skip
    services = json.loads(result.stdout)["services"]

    for process in ("web", "worker", "background", "sequencer", "signer"):
        environment = services[process]["environment"]
        overridden = {name for name in names if f"from-{name}" not in environment[name]}
        assert overridden <= {"SIGNER_KEY_FILE", "LIVENESS_FILE"}, process
    assert "from-WEB_THREADS" in services["web"]["command"]


@pytest.mark.parametrize("name", sorted(DEFAULT.keys() - {"migrate"}))
def test_long_running_service_has_health_check_and_restart_policy(name):
    assert SERVICES[name]["healthcheck"]["test"]
    assert SERVICES[name]["restart"] == "always"


@pytest.mark.parametrize("name", OWN_SERVICES)
def test_container_runs_unprivileged_and_read_only(name):
    service = SERVICES[name]
    uid, gid = service["user"].split(":")
    assert int(uid) > 0
    assert int(gid) > 0
    assert service["read_only"] is True
    assert service["cap_drop"] == ["ALL"]
    assert "no-new-privileges=true" in service["security_opt"]


@pytest.mark.parametrize("name", sorted(SERVICES))
def test_environment_contains_no_secrets(name):
    for variable, value in SERVICES[name].get("environment", {}).items():
        if re.search(r"PASSWORD|SECRET|_KEY|TOKEN|DATABASE_URL|REDIS_URL|OWNER_URL", variable):
            assert variable.endswith("_FILE"), variable
            assert value.startswith(("/run/secrets/", f"${{{variable}:-"))


@pytest.mark.parametrize("name", sorted(SERVICES))
def test_referenced_secrets_are_mounted(name):
    service = SERVICES[name]
    definition = yaml.safe_dump(service)
    referenced = set(re.findall(r"/run/secrets/(\w+)", definition))
    assert referenced <= set(service.get("secrets", []))
    assert set(service.get("secrets", [])) <= COMPOSE["secrets"].keys()


def test_database_init_script_has_every_password():
    mounted = set(SERVICES["postgres"]["secrets"])
    script = (CHECKOUT / "docker/postgres-init.sh").read_text()
    roles = re.search(r"for role in ([\w ]+);", script).group(1).split()
    assert {f"{role.removeprefix('gatehouse_')}_password" for role in roles} <= mounted
    assert "/gatehouse/roles.sql" in script


def test_postgres_is_initialized_with_audit_roles():
    mounts = [mount.split(":") for mount in SERVICES["postgres"]["volumes"]]
    assert ["./audit/sql/roles.sql", "/gatehouse/roles.sql", "ro"] in mounts
    for source, *_ in mounts:
        assert not source.startswith("./") or (CHECKOUT / source).is_file(), source


def test_only_migrate_and_backup_connect_as_owner():
    holders = {
        name
        for name, service in SERVICES.items()
        if "database_owner_url" in service.get("secrets", [])
    }
    assert holders == {"migrate", "backup"}
    assert SERVICES["migrate"]["environment"]["GATEHOUSE_DB_ROLE"] == "owner"


def test_only_web_and_mlflow_are_published_and_on_loopback():
    published = {name: service["ports"] for name, service in SERVICES.items() if "ports" in service}
    assert published.keys() == {"web", "mlflow"}
    assert all(port.startswith("127.0.0.1:") for ports in published.values() for port in ports)


def test_worker_consumes_every_routed_queue(settings):
    from portal.celery import app  # noqa: PLC0415 -- configures Celery

    queues = {route["queue"] for route in app.conf.task_routes.values()}
    queues.add(app.conf.task_default_queue)
    option = next(
        argument for argument in SERVICES["worker"]["command"] if argument.startswith("--queues=")
    )
    assert queues <= set(option.removeprefix("--queues=").split(","))


def test_web_threads_setting_matches_gunicorn():
    command = re.search(r"^CMD (\[.*\])", stages()["gatehouse"].replace("\\\n", ""), re.MULTILINE)
    arguments = yaml.safe_load(command.group(1))
    assert f"WEB_THREADS={arguments[arguments.index('--threads') + 1]} " in stages()["gatehouse"]


def test_credentials_are_mounted_only_where_needed():
    holders = {
        name: mount.rpartition("/credentials")[2]
        for name, service in DEFAULT.items()
        for mount in service.get("volumes", [])
        if "docker/credentials" in mount
    }
    assert holders == {"worker": ":ro", "web": "/models:ro", "background": "/clusters:ro"}


@pytest.mark.parametrize("name", sorted(set(OWN_SERVICES) - {"mlflow"}))
def test_every_service_can_read_the_files_that_settings_name(name):
    assert "./secrets/shared:/etc/gatehouse/shared:ro" in SERVICES[name]["volumes"]


@pytest.mark.parametrize("name", sorted(DEFAULT))
def test_logs_are_rotated(name):
    assert SERVICES[name]["logging"]["options"].keys() == {"max-size", "max-file"}


def test_services_share_outgoing_allowed_hosts():
    # The web process validates URLs on input, and the others before connecting.
    callers = ("web", "worker", "background")
    environments = [SERVICES[name]["environment"] for name in callers]
    assert {environment["OUTGOING_ALLOWED_HOSTS"] for environment in environments} == {
        "${OUTGOING_ALLOWED_HOSTS:-mlflow}"
    }


def test_mlflow_and_web_accept_their_service_names():
    assert "mlflow:5000," in SERVICES["mlflow"]["environment"]["MLFLOW_SERVER_ALLOWED_HOSTS"]
    assert SERVICES["web"]["environment"]["ALLOWED_HOSTS"].endswith(",web")


def test_services_start_after_migrations():
    for name in ("web", "worker", "background"):
        assert SERVICES[name]["depends_on"]["migrate"] == {
            "condition": "service_completed_successfully"
        }


def stages() -> dict[str, str]:
    parts = re.split(r"^FROM \S+ AS (\S+)$", DOCKERFILE, flags=re.MULTILINE)
    return dict(zip(parts[1::2], parts[2::2], strict=True))


def test_image_installs_programs_that_code_calls():
    called = set()
    apps = "assurance audit catalog deployments integrations models_registry releases"
    for app in apps.split():
        for file in (CHECKOUT / app).rglob("*.py"):
            text = file.read_text()
            if "import subprocess" in text:
                called |= set(re.findall(r"""= \["(\w+)", """, text))
    assert called == {"git"}
    assert "--no-install-recommends git openssh-client " in stages()["gatehouse"]


def test_checkpoint_directory_is_writable_by_worker():
    """The root file system is read-only. The image creates the directory for user 10001."""
    assert "checkpoints:/var/lib/gatehouse/checkpoints" in SERVICES["worker"]["volumes"]
    directories = stages()["gatehouse"].partition("install -d -o gatehouse")[2].partition("USER")[0]
    for name in ("evidence", "packs", "pack-key", "stream", "checkpoints"):
        assert f"/var/lib/gatehouse/{name}" in directories.split()


def test_final_stages_run_no_pip_install():
    assert list(stages())[-1] == "gatehouse"
    assert {"packages", "runtime"} <= stages().keys()
    for name in ("runtime", "gatehouse"):
        assert "pip install" not in stages()[name]


@pytest.mark.parametrize("stage", ["gatehouse", "mlflow"])
def test_image_runs_as_non_root_with_health_check(stage):
    text = stages()[stage]
    assert "USER 10001:10001" in text
    assert "HEALTHCHECK" in text
    assert text.index("USER 10001") < text.index("CMD [")


def test_each_local_image_is_built_by_one_service_and_never_pulled():
    built = [service["image"] for service in DEFAULT.values() if "build" in service]
    assert sorted(built) == sorted({SERVICES[name]["image"] for name in OWN_SERVICES})
    for name in OWN_SERVICES:
        assert "build" in SERVICES[name] or SERVICES[name]["pull_policy"] == "never"


def test_compose_targets_are_dockerfile_stages():
    targets = {s["build"]["target"] for s in SERVICES.values() if "build" in s}
    assert targets <= stages().keys()


def test_image_packages_are_installed_with_hashes():
    installs = re.findall(
        r"(?:pip install|uv pip sync).*?(?=\n\n|&&|\nFROM)", DOCKERFILE, re.DOTALL
    )
    assert len(installs) == 3
    assert all("--require-hashes" in install for install in installs)


def test_copied_paths_exist_and_secrets_are_ignored():
    ignored = (CHECKOUT / ".dockerignore").read_text().splitlines()
    included = [line[1:] for line in ignored if line.startswith("!")]
    for pattern in included:
        assert list(CHECKOUT.glob(pattern)), pattern
    for source in re.findall(r"^COPY (?!--from)(?:--\S+ )?(\S+) ", DOCKERFILE, re.MULTILINE):
        assert source == "." or (CHECKOUT / source).exists(), source
    assert "secrets" not in included


@pytest.mark.parametrize("script", sorted((CHECKOUT / "docker").glob("*.sh")), ids=lambda p: p.name)
def test_scripts_are_executable_and_parse(script):
    assert script.stat().st_mode & stat.S_IXUSR
    subprocess.run(["sh", "-n", str(script)], check=True)


@pytest.mark.requires(find_program("actionlint"), reason="actionlint is not installed")
def test_workflows_pass_actionlint():
    workflows = sorted((CHECKOUT / ".github/workflows").glob("*.yml"))
    assert [path.stem for path in workflows] == ["ci", "publish"]
    subprocess.run([find_program("actionlint"), *workflows], check=True)


@pytest.mark.requires(COMPOSE_PROGRAM, reason="docker-compose is not installed")
def test_documented_override_omits_the_bundled_database(tmp_path):
    page = (CHECKOUT / "docs/administration/installation.md").read_text()
    (tmp_path / "docker-compose.override.yml").write_text(page.split("```yaml")[1].split("```")[0])
    (tmp_path / "docker-compose.yml").write_bytes((CHECKOUT / "docker-compose.yml").read_bytes())
    command = [COMPOSE_PROGRAM, "--profile=tools", "config", "--services"]
    services = subprocess.check_output(command, cwd=tmp_path, text=True).split()
    assert {*services} == DEFAULT.keys() - {"postgres", "mlflow"} | {"backup"}


def test_secret_is_read_from_file_variable(tmp_path, monkeypatch):
    (tmp_path / "key").write_text("sesame\n")
    monkeypatch.setenv("SOME_KEY_FILE", os.fspath(tmp_path / "key"))
    assert env.env_str("SOME_KEY") == "sesame"


def test_invalid_setting_is_rejected(monkeypatch):
    monkeypatch.setenv("SOME_MODE", "SOMETIMES")
    with pytest.raises(ImproperlyConfigured, match="must be ALWAYS or NEVER, not 'SOMETIMES'"):
        env.env_choice("SOME_MODE", ("ALWAYS", "NEVER"), default="NEVER")
    monkeypatch.setenv("SOME_DAYS", "0")
    with pytest.raises(ImproperlyConfigured, match="must be at least 1, not 0"):
        env.env_int("SOME_DAYS", default=7, minimum=1)


def test_bucket_credentials_are_mounted_only_in_worker():
    holders = [
        name
        for name, service in SERVICES.items()
        if any("docker/checkpoints" in str(mount) for mount in service.get("volumes", []))
    ]
    assert holders == ["worker"]


def test_signer_key_and_state_are_mounted_only_in_signer_and_backup():
    holders = [name for name, s in SERVICES.items() if "signer_key" in s.get("secrets", [])]
    assert holders == ["signer", "backup"]
    volumes = {"log:/var/lib/gatehouse/log", "signer:/var/lib/gatehouse/signer"}
    writers = [name for name, s in SERVICES.items() if volumes & set(s.get("volumes", []))]
    assert writers == ["signer", "backup"]
    assert not any("DATABASE_URL" in name for name in SERVICES["signer"]["environment"])


@pytest.mark.integration
def test_published_chart_selects_the_architecture_of_its_image(tmp_path):
    chart = shutil.copytree(CHECKOUT / "charts/gatehouse", tmp_path / "charts/gatehouse")
    workflow = (CHECKOUT / ".github/workflows/publish.yml").read_text()
    [edit] = [line for line in workflow.splitlines() if "nodeSelector" in line]
    subprocess.run(["sh", "-c", edit], cwd=tmp_path, check=True)
    values = yaml.safe_load((chart / "values.yaml").read_text())
    assert values["pods"]["nodeSelector"] == {"kubernetes.io/arch": "amd64"}
