"""The command line client, as pipelines run it: a program of its own, with a real Git and a real server."""

import json
import subprocess
import sys
from pathlib import Path

import pytest

from catalog.models import ArtifactVersion
from integrations.ci_gates.actions.connect import connect_ci_system
from integrations.ci_gates.models import GateRequest
from integrations.cli import gatehouse
from releases.models import ChangeRequest, Evidence, Release
from tests import factories
from tests.support.api_clients import token_for
from tests.support.api_scenario import JUNIT
from tests.support.flaky_proxy import bad_line

pytestmark = pytest.mark.django_db(transaction=True)

CLIENT = Path(gatehouse.__file__)
API = f"registry.example.com/payments-api@sha256:{'1' * 64}"
WORKER = f"registry.example.com:5000/payments-worker:1.4@sha256:{'2' * 64}"
WANDA = {
    "GIT_AUTHOR_NAME": "Wanda Wood",
    "GIT_AUTHOR_EMAIL": "wanda@example.com",
    "GIT_COMMITTER_NAME": "Wanda Wood",
    "GIT_COMMITTER_EMAIL": "wanda@example.com",
}


def git(at, *words, **environment):
    done = subprocess.run(
        ["git", *words], cwd=at, capture_output=True, text=True, check=True,
        env={"PATH": "/usr/local/bin:/usr/bin:/bin", "HOME": str(at), **WANDA, **environment},
    )  # fmt: skip
    return done.stdout.strip()


@pytest.fixture
def checkout(tmp_path):
    at = tmp_path / "checkout"
    at.mkdir()
    git(at, "init", "--quiet", "--initial-branch=main")
    git(at, "commit", "--quiet", "--allow-empty", "-m", "First")
    (at / "report.xml").write_bytes(JUNIT)
    return at


@pytest.fixture
def run(world, live_server, checkout):
    """Run the client with CI's token."""
    world.policy()
    token = token_for(world.machine.user, ["read", "artifacts", "releases", "changes"])

    def run_it(*words, at=checkout, **environment):
        known = {
            "PATH": "/usr/local/bin:/usr/bin:/bin",
            "HOME": str(checkout),
            "GATEHOUSE_URL": live_server.url,
            "GATEHOUSE_PROJECT": "payments",
            "GATEHOUSE_TOKEN": token,
            "GATEHOUSE_VERSION": "1.4.2",
        }
        return subprocess.run(
            [sys.executable, "-I", CLIENT, *words], cwd=at, env={**known, **environment},
            capture_output=True, text=True, check=False, timeout=100,
        )  # fmt: skip

    return run_it


def shipped(run, *more, **environment):
    return run(
        "ship", "staging", "--artifact", API, "--report", "*.xml", "--artifact", WORKER,
        "--report", "report.xml", *more, **environment,
    )  # fmt: skip


def test_one_call_takes_two_images_to_a_change_request(run, checkout, live_server):
    done = shipped(run)
    assert done.returncode == 0, done.stdout + done.stderr
    api = ArtifactVersion.objects.get(artifact__name="payments-api")
    assert (api.commit, api.uri) == (
        git(checkout, "rev-parse", "HEAD"),
        "registry.example.com/payments-api",
    )
    assert api.authors == [{"name": "Wanda Wood", "email": "wanda@example.com"}]
    worker = ArtifactVersion.objects.get(artifact__name="payments-worker")
    assert worker.uri == "registry.example.com:5000/payments-worker"
    assert f"{live_server.url}/change-requests/CR-{ChangeRequest.objects.get().pk}/" in done.stdout
    assert "awaiting approval" in done.stdout


def test_a_second_run_changes_nothing_and_leads_to_the_same_request(run):
    first, second = shipped(run), shipped(run)
    assert (first.returncode, second.returncode) == (0, 0), second.stdout + second.stderr
    assert ChangeRequest.objects.count() == Release.objects.count() == 1
    assert Evidence.objects.count() == 2, "the same report again would undo signatures"


def test_a_bad_line_does_nothing_twice(run, live_server):
    with bad_line(live_server.url) as address:
        done = shipped(run, GATEHOUSE_URL=address)
    assert done.returncode == 0, done.stdout + done.stderr
    assert ChangeRequest.objects.count() == Release.objects.count() == 1
    assert Evidence.objects.count() == 2


def test_step_by_step_the_version_holds_it_together(run):
    for words in (
        ["register", API, "--report", "report.xml"],
        ["register", WORKER],
        ["report", "report.xml", "--artifact", "payments-worker"],
        ["release"],
        ["request", "staging"],
    ):
        done = run(*words)
        assert done.returncode == 0, done.stdout + done.stderr
    assert Release.objects.get().items.count() == 2
    assert ChangeRequest.objects.get().release.version == "1.4.2"


def test_a_report_of_several_artifacts_has_to_be_told_whose_it_is(run):
    run("register", API)
    run("register", WORKER)
    done = run("report", "report.xml")
    assert done.returncode == 2
    assert "payments-api, payments-worker: name one" in done.stderr


def test_a_file_that_is_no_report_is_named_and_keeps_no_other_out(run, checkout):
    (checkout / "notes.txt").write_text("hello")
    run("register", API)
    done = run("report", "notes.txt", "report.xml")
    assert done.returncode == 2, done.stdout
    assert "notes.txt: This is a report of a kind that is not recognised" in done.stderr
    assert Evidence.objects.get().kind == "junit"


def test_what_a_gate_blocks_is_a_no_with_its_reason(run):
    done = run("ship", "staging", "--artifact", API, "--wait")
    assert done.returncode == 1, done.stdout + done.stderr
    assert "blocked" in done.stdout


def test_people_who_have_not_signed_yet_are_no_yes(run):
    done = shipped(run, "--wait", "--timeout", "1")
    assert done.returncode == 8, done.stdout + done.stderr
    assert done.stdout.count("missing") == 2, "each reason once"


def test_json_is_one_object_on_standard_output(run):
    done = shipped(run, "--output", "json")
    told = json.loads(done.stdout)
    assert (told["exit_status"], told["decision"]) == (0, "pending")
    assert told["change_request"] == ChangeRequest.objects.get().pk
    refused = run("withdraw", "CR-999999", "--output", "json")
    assert json.loads(refused.stdout)["code"] == "not_found"
    assert refused.returncode == 4


def test_a_withdrawn_request_is_a_no_and_may_be_asked_again(run):
    shipped(run)
    number = ChangeRequest.objects.get().pk
    assert run("withdraw", f"CR-{number}", "--comment", "a newer one comes").returncode == 0
    waited = run("wait", f"CR-{number}")
    assert (waited.returncode, "It was withdrawn." in waited.stdout) == (1, True)
    assert run("request", "staging").returncode == 0
    assert ChangeRequest.objects.count() == 2


def test_a_hotfix_names_its_incident_and_its_ticket(run):
    shipped(run)
    run("withdraw", ChangeRequest.objects.get().label)
    done = run(
        "request", "staging", "--change-kind=emergency", "--incident=INC-7", "--ticket=PAY-12"
    )
    assert done.returncode == 0, done.stderr
    asked = ChangeRequest.objects.get(kind="emergency")
    assert (asked.incident, asked.ticket) == ("INC-7", "PAY-12")


def test_a_shallow_clone_that_hides_authors_is_said_so(run, checkout, tmp_path):
    git(checkout, "commit", "--quiet", "--allow-empty", "-m", "Second")
    at = tmp_path / "shallow"
    git(tmp_path, "clone", "--quiet", "--depth=1", f"file://{checkout}", str(at))
    done = run("register", API, at=at)
    assert done.returncode == 2
    assert "shallow clone" in done.stderr
    assert "fetch-depth: 0" in done.stderr
    assert not ArtifactVersion.objects.exists()


def test_authors_are_counted_since_the_version_before(run, checkout):
    run("register", API)
    before = git(checkout, "rev-parse", "HEAD")
    git(
        checkout, "commit", "--quiet", "--allow-empty", "-m",
        "Round\n\nCo-authored-by: Dana Doe <dana@example.com>", GIT_AUTHOR_EMAIL="ida@example.com",
    )  # fmt: skip
    done = run("register", API.replace("1" * 64, "3" * 64), GATEHOUSE_VERSION="1.4.3")
    assert done.returncode == 0, done.stderr
    version = ArtifactVersion.objects.get(version="1.4.3")
    assert version.authors_since == before
    assert {author["email"] for author in version.authors} == {
        "ida@example.com",
        "wanda@example.com",
        "dana@example.com",
    }


def test_a_version_that_stands_for_other_bytes_is_a_no(run):
    run("register", API)
    done = run("register", API.replace("1" * 64, "3" * 64))
    assert (done.returncode, "a label never moves" in done.stderr) == (1, True)


def test_a_clone_of_git_lab_does_not_give_its_password_away(run, checkout):
    url = "https://gitlab-ci-token:glpat-secret@git.example.com/payments/api.git"
    git(checkout, "remote", "add", "origin", url)
    run("register", API)
    version = ArtifactVersion.objects.get()
    assert version.repository == "https://git.example.com/payments/api.git"


def test_whoever_may_not_is_told_so(run):
    done = run("status", "staging", GATEHOUSE_TOKEN="gh_" + "x" * 43)
    assert (done.returncode, "token is not valid" in done.stderr) == (4, True)


def test_without_any_token_it_says_how_to_get_one(run):
    done = run("status", "staging", GATEHOUSE_TOKEN="")
    assert (done.returncode, "id-token: write" in done.stderr) == (4, True)


def test_what_is_not_registered_is_not_approved(run):
    shipped(run)
    unknown = run("verify", API.replace("1" * 64, "4" * 64), "--environment", "staging")
    assert (unknown.returncode, "never registered" in unknown.stderr) == (1, True)
    waits = run("verify", API, "--environment", "staging")
    assert (waits.returncode, "may not begin yet" in waits.stdout) == (8, True), waits.stderr


def test_the_doctor_and_the_status_tell_how_it_stands(run):
    done = run("doctor")
    assert done.returncode == 0, done.stderr
    assert "with staging, production" in done.stdout or "production, staging" in done.stdout
    assert "nothing yet" in run("status", "staging").stdout


def test_a_project_that_one_may_not_see_has_nothing_to_check(run):
    done = run("check", "staging", GATEHOUSE_PROJECT="lending")
    assert (done.returncode, "no project lending" in done.stderr) == (4, True)


def test_a_job_of_circleci_may_leave_the_waiting_to_an_approval_job(run, world):
    circleci = {"system": "circleci", "url": "https://circleci.com", "credentials": "circleci"}
    connect_ci_system(world.project, **circleci, by=factories.person("oskar"))
    done = shipped(run, "--hold", "hold", CIRCLE_WORKFLOW_ID="w-1")
    assert done.returncode == 0, done.stdout + done.stderr
    question = GateRequest.objects.get()
    assert (question.run, question.answer["job"]) == ("w-1", "hold")
    assert question.asked_for == ChangeRequest.objects.get().number


def test_where_no_job_can_hold_none_is_left_on_hold(run):
    done = shipped(run, "--hold", "hold")
    assert done.returncode == 2 and "Use --wait" in done.stderr
    assert not ChangeRequest.objects.exists()


def test_a_file_whose_name_is_none_for_an_artifact_is_given_another(run, checkout):
    (checkout / "Bericht für heute.txt").write_bytes(b"a\r\n")
    refused = run("register", "Bericht für heute.txt")
    assert refused.returncode == 2 and "--name" in refused.stderr
    assert run("register", "Bericht für heute.txt", "--name", "report").returncode == 0


def test_a_repository_without_a_commit_is_called_so(run, tmp_path):
    git(tmp_path, "init", "--quiet")
    assert "has no commit yet" in run("register", API, at=tmp_path).stderr
