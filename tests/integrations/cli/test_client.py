"""The CLI as pipelines run it: a separate process, with real Git and a real server."""

import json
import os
import subprocess
import sys
from datetime import timedelta
from pathlib import Path

import pytest
from django.utils import timezone

from catalog.models import ArtifactVersion
from catalog.secrets.actions import set_secret
from integrations.ci_gates.actions.connect import connect_ci_system
from integrations.ci_gates.models import GateRequest
from integrations.cli import gatehouse
from releases.models import ChangeRequest, Evidence, Release
from tests import factories
from tests.support.api_clients import create_api_token
from tests.support.api_scenario import JUNIT
from tests.support.closed_port import CLOSED_URL
from tests.support.flaky_proxy import flaky_proxy

pytestmark = pytest.mark.slow

CLIENT = Path(gatehouse.__file__)
API = f"registry.example.com/payments-api@sha256:{'1' * 64}"
WORKER = f"registry.example.com:5000/payments-worker:1.4@sha256:{'2' * 64}"
WANDA = {
    "GIT_AUTHOR_NAME": "Wanda Wood",
    "GIT_AUTHOR_EMAIL": "wanda@example.com",
    "GIT_COMMITTER_NAME": "Wanda Wood",
    "GIT_COMMITTER_EMAIL": "wanda@example.com",
}


def git(cwd, *args, **environment):
    result = subprocess.run(
        ["git", *args], cwd=cwd, capture_output=True, text=True, check=True,
        env={"PATH": "/usr/local/bin:/usr/bin:/bin", "HOME": str(cwd), **WANDA, **environment},
    )  # fmt: skip
    return result.stdout.strip()


@pytest.fixture
def checkout(tmp_path):
    cwd = tmp_path / "checkout"
    cwd.mkdir()
    git(cwd, "init", "--quiet", "--initial-branch=main")
    git(cwd, "commit", "--quiet", "--allow-empty", "-m", "First")
    (cwd / "report.xml").write_bytes(JUNIT)
    return cwd


@pytest.fixture
def run(world, server, checkout):
    """Run the CLI with the CI service account's token."""
    world.policy()
    token = create_api_token(
        world.service_account.user, ["read", "artifacts", "releases", "changes"]
    )

    def run_cli(*args, at=checkout, stdout=subprocess.PIPE, **environment):
        defaults = {
            "PATH": "/usr/local/bin:/usr/bin:/bin",
            "HOME": str(checkout),
            "GATEHOUSE_URL": server.url,
            "GATEHOUSE_PROJECT": "payments",
            "GATEHOUSE_TOKEN": token,
            "GATEHOUSE_VERSION": "1.4.2",
        }
        return subprocess.run(
            [sys.executable, "-I", CLIENT, *args], cwd=at, env={**defaults, **environment},
            stdout=stdout, stderr=subprocess.PIPE, text=True, check=False, timeout=100,
        )  # fmt: skip

    return run_cli


def ship(run, *extra, **environment):
    return run(
        "ship", "staging", "--artifact", API, "--report", "*.xml", "--artifact", WORKER,
        "--report", "report.xml", *extra, **environment,
    )  # fmt: skip


def test_ship_sends_values_file(run, checkout):
    (checkout / "values.yaml").write_bytes(b"\xef\xbb\xbfreplicas: 3\r\n")
    assert "cannot read missing.yaml" in ship(run, "--values", "missing.yaml").stderr
    ship(run, "--values", "values.yaml")
    assert ChangeRequest.objects.get().values == {"replicas": 3}


def test_ship_registers_two_images_and_submits_request(run, checkout, server):
    result = ship(run)
    assert result.returncode == 0, result.stdout + result.stderr
    api = ArtifactVersion.objects.get(artifact__name="payments-api")
    assert (api.commit, api.uri) == (
        git(checkout, "rev-parse", "HEAD"),
        "registry.example.com/payments-api",
    )
    assert api.authors == [{"name": "Wanda Wood", "email": "wanda@example.com"}]
    worker = ArtifactVersion.objects.get(artifact__name="payments-worker")
    assert worker.uri == "registry.example.com:5000/payments-worker"
    assert f"{server.url}/change-requests/CR-{ChangeRequest.objects.get().pk}/" in result.stdout
    assert "awaiting approval" in result.stdout


def test_ship_is_idempotent(run):
    first, second = ship(run), ship(run)
    assert (first.returncode, second.returncode) == (0, 0), second.stdout + second.stderr
    assert ChangeRequest.objects.count() == Release.objects.count() == 1
    assert Evidence.objects.count() == 2, (
        "uploading the same report again would invalidate approvals"
    )


def test_retries_over_flaky_connection_create_no_duplicates(run, server):
    with flaky_proxy(server.url) as address:
        result = ship(run, GATEHOUSE_URL=address)
    assert result.returncode == 0, result.stdout + result.stderr
    assert ChangeRequest.objects.count() == Release.objects.count() == 1
    assert Evidence.objects.count() == 2


def test_separate_commands_are_linked_by_version(run):
    for args in (
        ["register", API, "--report", "report.xml"],
        ["register", WORKER],
        ["report", "report.xml", "--artifact", "payments-worker"],
        ["release"],
        ["request", "staging"],
    ):
        result = run(*args)
        assert result.returncode == 0, result.stdout + result.stderr
    assert Release.objects.get().items.count() == 2
    assert ChangeRequest.objects.get().release.version == "1.4.2"


def test_version_that_is_another_release_id_can_be_requested(run):
    ship(run)
    version = str(Release.objects.get().pk)
    for command in (("register", API[:-1] + "3"), ("release",), ("request", "production")):
        result = run(*command, GATEHOUSE_VERSION=version)
    assert ChangeRequest.objects.filter(release__version=version).exists(), result.stderr


def test_report_requires_artifact_when_version_has_several(run):
    run("register", API)
    run("register", WORKER)
    result = run("report", "report.xml")
    assert result.returncode == 2
    assert "several artifacts: payments-api, payments-worker" in result.stderr


def test_unrecognized_report_is_named_and_others_are_uploaded(run, checkout):
    (checkout / "notes.txt").write_text("hello")
    run("register", API)
    result = run("report", "notes.txt", "report.xml")
    assert result.returncode == 2, result.stdout
    assert "notes.txt: Cannot detect the kind" in result.stderr
    assert Evidence.objects.get().kind == "junit"


def test_oversized_report_is_named_and_others_are_uploaded(run, checkout):
    (checkout / "large.json").write_bytes(bytes(34 * 1024 * 1024))
    run("register", API)
    result = run("report", "large.json", "report.xml")
    assert result.returncode == 2, result.stdout
    assert "large.json: The request body (34 MiB) exceeds the limit of 32 MiB" in result.stderr
    assert Evidence.objects.get().kind == "junit"


def test_too_many_reports_are_rejected_before_any_is_sent(run, checkout, settings):
    assert settings.DATA_UPLOAD_MAX_NUMBER_FILES == gatehouse.MAX_REPORT_FILES
    for number in range(gatehouse.MAX_REPORT_FILES):
        (checkout / f"{number}.xml").touch()
    run("register", API)
    result = run("report", "*.xml")
    assert result.returncode == 2, result.stdout
    assert "5,001 files match, but the limit is 5,000" in result.stderr
    assert not Evidence.objects.exists()


def test_blocked_request_exits_with_1(run):
    result = run("ship", "staging", "--artifact", API, "--wait")
    assert result.returncode == 1, result.stdout + result.stderr
    assert "blocked" in result.stdout


def test_pending_approvals_exit_with_8(run):
    result = ship(run, "--wait", "--timeout", "1")
    assert result.returncode == 8, result.stdout + result.stderr
    assert result.stdout.count("0 of 1 approvals") == 2, "each reason once"


def test_json_output_is_one_object_on_stdout(run):
    result = ship(run, "--output", "json")
    output = json.loads(result.stdout)
    assert (output["exit_status"], output["decision"]) == (0, "pending")
    assert output["change_request"] == ChangeRequest.objects.get().pk
    rejected = run("withdraw", "CR-999999", "--output", "json")
    assert json.loads(rejected.stdout)["code"] == "not_found"
    assert rejected.returncode == 4


def test_withdrawn_request_exits_with_1_and_can_be_resubmitted(run):
    ship(run)
    number = ChangeRequest.objects.get().pk
    assert run("withdraw", f"CR-{number}", "--comment", "a newer one comes").returncode == 0
    waited = run("wait", f"CR-{number}")
    assert (waited.returncode, "The request was withdrawn." in waited.stdout) == (1, True)
    assert run("request", "staging").returncode == 0
    assert ChangeRequest.objects.count() == 2


def test_emergency_request_records_incident_and_ticket(run):
    ship(run)
    run("withdraw", ChangeRequest.objects.get().label)
    result = run(
        "request", "staging", "--change-kind=emergency", "--incident=INC-7", "--ticket=PAY-12"
    )
    assert result.returncode == 0, result.stderr
    request = ChangeRequest.objects.get(kind="emergency")
    assert (request.incident, request.ticket) == ("INC-7", "PAY-12")


def test_shallow_clone_is_rejected_with_instructions(run, checkout, tmp_path):
    git(checkout, "commit", "--quiet", "--allow-empty", "-m", "Second")
    cwd = tmp_path / "shallow"
    git(tmp_path, "clone", "--quiet", "--depth=1", f"file://{checkout}", str(cwd))
    result = run("register", API, at=cwd)
    assert result.returncode == 2
    assert "shallow clone" in result.stderr
    assert "fetch-depth: 0" in result.stderr
    assert not ArtifactVersion.objects.exists()


def test_authors_are_collected_since_previous_version(run, checkout):
    run("register", API)
    before = git(checkout, "rev-parse", "HEAD")
    git(
        checkout, "commit", "--quiet", "--allow-empty", "-m",
        "Round\n\nCo-authored-by: Dana Doe <dana@example.com>", GIT_AUTHOR_EMAIL="ida@example.com",
    )  # fmt: skip
    result = run("register", API.replace("1" * 64, "3" * 64), GATEHOUSE_VERSION="1.4.3")
    assert result.returncode == 0, result.stderr
    version = ArtifactVersion.objects.get(version="1.4.3")
    assert version.authors_since == before
    assert {author["email"] for author in version.authors} == {
        "ida@example.com",
        "wanda@example.com",
        "dana@example.com",
    }


def test_reusing_version_for_another_digest_fails(run):
    run("register", API)
    result = run("register", API.replace("1" * 64, "3" * 64))
    assert (result.returncode, "is already registered with the digest" in result.stderr) == (
        1,
        True,
    )


def test_credentials_are_stripped_from_remote_url(run, checkout):
    url = "https://gitlab-ci-token:glpat-secret@git.example.com/payments/api.git"
    git(checkout, "remote", "add", "origin", url)
    run("register", API)
    version = ArtifactVersion.objects.get()
    assert version.repository == "https://git.example.com/payments/api.git"


def test_invalid_token_exits_with_4(run):
    result = run("status", "staging", GATEHOUSE_TOKEN="gh_" + "x" * 43)
    assert (result.returncode, "token is invalid" in result.stderr) == (4, True)


def test_missing_token_error_explains_oidc_setup(run):
    result = run("status", "staging", GATEHOUSE_TOKEN="")
    assert (result.returncode, "id-token: write" in result.stderr) == (4, True)


def test_verify_fails_for_unregistered_and_unapproved_artifacts(run):
    ship(run)
    unknown = run("verify", API.replace("1" * 64, "4" * 64), "--environment", "staging")
    assert (unknown.returncode, "is not registered in this project" in unknown.stderr) == (1, True)
    pending = run("verify", API, "--environment", "staging")
    assert (pending.returncode, "is not ready to deploy" in pending.stdout) == (8, True), (
        pending.stderr
    )


def test_doctor_and_status_describe_project(run):
    result = run("doctor")
    assert result.returncode == 0, result.stderr
    assert "with staging, production" in result.stdout or "production, staging" in result.stdout
    assert "nothing deployed" in run("status", "staging").stdout


def test_check_exits_with_4_for_inaccessible_project(run):
    result = run("check", "staging", GATEHOUSE_PROJECT="lending")
    assert (result.returncode, "no project lending" in result.stderr) == (4, True)


def test_hold_option_creates_circleci_gate_request(run, world):
    circleci = {"system": "circleci", "url": CLOSED_URL, "credentials": "circleci"}
    connect_ci_system(world.project, **circleci, by=factories.person("oskar"))
    result = ship(run, "--hold", "hold", CIRCLE_WORKFLOW_ID="w-1")
    assert result.returncode == 0, result.stdout + result.stderr
    gate_request = GateRequest.objects.get()
    assert (gate_request.run, gate_request.answer["job"]) == ("w-1", "hold")
    assert gate_request.asked_for == ChangeRequest.objects.get().number


def test_hold_option_fails_outside_circleci(run):
    result = ship(run, "--hold", "hold")
    assert result.returncode == 2 and "only available in CircleCI; use --wait" in result.stderr
    assert not ChangeRequest.objects.exists()


def test_file_with_invalid_artifact_name_requires_name_option(run, checkout):
    (checkout / "Bericht für heute.txt").write_bytes(b"a\r\n")
    rejected = run("register", "Bericht für heute.txt")
    assert rejected.returncode == 2 and "--name" in rejected.stderr
    assert run("register", "Bericht für heute.txt", "--name", "report").returncode == 0


def test_register_reports_repository_without_commits(run, tmp_path):
    git(tmp_path, "init", "--quiet")
    assert "has no commits" in run("register", API, at=tmp_path).stderr


def test_checkout_of_another_user_is_read_only_in_the_ci_workspace(run, checkout):
    other_owner = {"GIT_TEST_ASSUME_DIFFERENT_OWNER": "1", "GITHUB_ACTIONS": "true"}
    result = run("register", API, **other_owner, GITHUB_WORKSPACE=str(checkout / "elsewhere"))
    assert (result.returncode, ArtifactVersion.objects.count()) == (2, 0), result.stdout
    assert "safe.directory" in result.stderr
    (checkout / "api").mkdir()
    workspace = str(checkout.parent)
    result = run("register", API, at=checkout / "api", **other_owner, GITHUB_WORKSPACE=workspace)
    assert "1 author." in result.stdout, result.stderr


def test_check_names_a_gate_that_checked_nothing(run, world):
    gate = {"name": "auc", "evidence": "metrics", "expression": "evidence.auc > 0.8"}
    world.policy("models", gates=[gate | {"applies_to": {"kinds": ["model"]}}])
    ship(run)
    assert "auc: Not applicable." in run("check", "staging").stdout


def test_check_reads_a_number_as_the_version(run, world):
    number = str(world.release(tested=False)["id"])
    result = run("check", "staging", "--version", number)
    assert result.returncode == 2
    assert f"Release {number} does not exist" in result.stderr
    ship(run, GATEHOUSE_VERSION=number)
    assert "Dry run passed." in run("check", "staging", "--version", number).stdout


def test_invalid_time_is_reported_under_its_option(run):
    result = run("record-fix", "staging", "--reason", "Edited.", "--at", "yesterday")
    assert result.stderr.startswith("gatehouse: --at: ")
    assert "gatehouse: --not-before: " in ship(run, "--not-before", "soon").stderr


@pytest.mark.parametrize("command", [("status", "staging"), ("config", "export")])
def test_closed_output_is_no_error(run, command):
    reader, writer = os.pipe()
    os.close(reader)
    with os.fdopen(writer, "wb") as pipe:
        result = run(*command, stdout=pipe)
    assert (result.returncode, result.stderr) == (0, "")


def test_expiring_token_and_secret_are_announced_once(world, run):
    assert "expires" not in ship(run).stderr
    token = factories.token(world.service_account.user, days=1)
    soon = timezone.now() + timedelta(days=3)
    set_secret(world.project, name="gitlab", value="opaque", expires_at=soon, by=factories.admin())
    result = ship(run, GATEHOUSE_TOKEN=token)
    assert result.stderr.count("gatehouse: This API token expires on 20") == 1
    assert result.stderr.count(f"is valid only until {soon:%Y-%m-%d %H:%M} UTC") == 1
