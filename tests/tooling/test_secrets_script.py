"""The scripts that generate an installation's passwords and signer key."""

import os
import shutil
import subprocess

import pytest
import yaml

from audit.tlog.keys import SigningKey
from tests.tooling.test_containers import CHECKOUT, COMPOSE, COMPOSE_PROGRAM


@pytest.mark.integration
def test_secrets_script_writes_every_secret_once(tmp_path):
    (tmp_path / "docker").mkdir()
    script = tmp_path / "docker" / "make-secrets.sh"
    script.write_bytes((CHECKOUT / "docker" / "make-secrets.sh").read_bytes())
    subprocess.run(["sh", str(script)], check=True, capture_output=True)

    def read():
        return {path.name: path.read_text() for path in tmp_path.glob("secrets/*_*")}

    written = read()
    assert written.keys() == COMPOSE["secrets"].keys()
    assert all(len(text) >= 40 for text in written.values())
    assert written["app_password"] in written["database_url"]
    assert SigningKey.parse(written["signer_key"].strip()).name == "localhost/gatehouse"

    managed = "postgresql://gatehouse_app:secret@db.example.com/gatehouse\n"
    (tmp_path / "secrets/database_url").write_text(managed)
    (tmp_path / "secrets/shared/mail").touch(0o600)
    subprocess.run(["sh", str(script)], check=True, capture_output=True)
    assert read() == written | {"database_url": managed}
    assert (tmp_path / "secrets/shared/mail").stat().st_mode & 0o777 == 0o644
    assert (tmp_path / "secrets").stat().st_mode & 0o077 == 0


def make_secrets(tmp_path, settings, encoding="utf-8", **variables):
    (tmp_path / "docker").mkdir()
    script = shutil.copy(CHECKOUT / "docker/make-secrets.sh", tmp_path / "docker")
    (tmp_path / ".env").write_bytes(settings.encode(encoding))
    bare = {"PATH": os.environ["PATH"], **variables}
    return subprocess.run(["sh", script], check=False, capture_output=True, text=True, env=bare)


@pytest.mark.integration
@pytest.mark.parametrize(
    "settings",
    [
        "GATEHOUSE_HOST=gh.example.com\r\nLOG_ORIGIN=\r\n",
        "GATEHOUSE_HOST=gh.example.com # production",
        "GATEHOUSE_HOST='gh.example.com' \n# GATEHOUSE_HOST=old.example.com\n",
        "\ufeffGATEHOUSE_HOST=gh.example.com\n",
        "GATEHOUSE_HOST=old.example.com\n  export GATEHOUSE_HOST = gh.example.com\n",
        'GATEHOUSE_HOST="gh.example.com"#production\n',
        "GATEHOUSE_HOST=gh.example.com\u00a0\n",
        "LOG_ORIGIN: gh.example.com/gatehouse\n",
    ],
)
def test_secrets_script_reads_settings_as_compose_does(tmp_path, settings):
    assert "gh.example.com/gatehouse" in make_secrets(tmp_path, settings).stdout
    key = SigningKey.parse((tmp_path / "secrets/signer_key").read_text().strip())
    assert key.name == "gh.example.com/gatehouse"
    if COMPOSE_PROGRAM:
        shutil.copy(CHECKOUT / "docker-compose.yml", tmp_path)
        configuration = subprocess.check_output([COMPOSE_PROGRAM, "config"], cwd=tmp_path)
        sequencer = yaml.safe_load(configuration)["services"]["sequencer"]
        assert sequencer["environment"]["LOG_ORIGIN"] == key.name


@pytest.mark.integration
def test_empty_variable_overrides_the_env_file(tmp_path):
    settings = "LOG_ORIGIN=old.example.com/log\nGATEHOUSE_HOST=gÿ.example.com\n"
    assert "gÿ.example.com/gatehouse" in make_secrets(tmp_path, settings, LOG_ORIGIN="").stdout


@pytest.mark.integration
def test_secrets_script_makes_no_key_from_utf16(tmp_path):
    result = make_secrets(tmp_path, "GATEHOUSE_HOST=gh.example.com\r\n", "utf-16")
    assert result.returncode == 1 and "UTF-8" in result.stderr
    assert not (tmp_path / "secrets/signer_key").exists()


@pytest.mark.integration
@pytest.mark.parametrize("host", ["gh.${DOMAIN}", "gh example", "gh+1"])
def test_secrets_script_makes_no_key_for_an_invalid_name(tmp_path, host):
    result = make_secrets(tmp_path, f"GATEHOUSE_HOST={host}\n")
    assert result.returncode == 1 and host in result.stderr
    assert not (tmp_path / "secrets/signer_key").exists()


@pytest.mark.integration
@pytest.mark.parametrize("rest", ["\t# production\n", "\rOTHER=1\r"])
def test_secrets_script_rejects_a_name_that_compose_reads_with_its_suffix(tmp_path, rest):
    result = make_secrets(tmp_path, f"GATEHOUSE_HOST=gh.example.com{rest}")
    assert result.returncode == 1 and "cannot be named" in result.stderr
    assert not (tmp_path / "secrets/signer_key").exists()


@pytest.mark.integration
def test_signer_key_must_match_host_in_env_file(tmp_path):
    (tmp_path / "docker").mkdir()
    script = tmp_path / "docker" / "make-secrets.sh"
    script.write_bytes((CHECKOUT / "docker" / "make-secrets.sh").read_bytes())
    (tmp_path / ".env").write_text('GATEHOUSE_HOST="gatehouse.example.com"\n')
    bare = {"PATH": os.environ["PATH"]}
    subprocess.run(["sh", str(script)], check=True, capture_output=True, env=bare)
    key = (tmp_path / "secrets" / "signer_key").read_text()
    assert SigningKey.parse(key.strip()).name == "gatehouse.example.com/gatehouse"
    (tmp_path / ".env").unlink()
    again = subprocess.run(["sh", str(script)], check=False, capture_output=True, env=bare)
    assert again.returncode == 1
    assert b"the key of another log, not localhost/gatehouse" in again.stderr
    assert (tmp_path / "secrets" / "signer_key").read_text() == key


@pytest.mark.requires(shutil.which("ssh-keygen"), reason="ssh-keygen is not installed")
@pytest.mark.parametrize("path", ["docker/make-secrets.sh", "charts/gatehouse/create-keys.sh"])
def test_signer_key_is_generated_if_openssl_lacks_ed25519(tmp_path, path):
    (tmp_path / "bin").mkdir()
    openssl = tmp_path / "bin/openssl"
    openssl.write_text(
        f'#!/bin/sh\ncase $1 in *pkey) exit 1;; esac\nexec {shutil.which("openssl")} "$@"\n'
    )
    openssl.chmod(0o700)
    command = ["sh", shutil.copy(CHECKOUT / path, openssl.parent), "localhost", "secrets"]
    variables = {"PATH": f"{openssl.parent}:{os.environ['PATH']}"}
    subprocess.run(command, check=True, cwd=tmp_path, env=variables)
    key = SigningKey.parse((tmp_path / "secrets/signer_key").read_text().strip())
    assert key.name == "localhost/gatehouse"
    assert not list(tmp_path.glob("secrets/*signer.*"))
