"""A reviewer cannot ship a model alone under another name, and a training script vouches with one line."""

import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from uuid import uuid4

import pytest

from catalog.models import get_system_user
from integrations.ci_identity.actions.create_trust import create_oidc_trust
from integrations.ci_identity.actions.exchange_token import exchange_identity_token
from models_registry.models import Hint, Voucher
from tests import factories
from tests.assurance.packs.conftest import pack_builder
from tests.assurance.packs.pack_builder import assert_released_verifier_accepts
from tests.assurance.packs.test_untampered_packs import assert_verified
from tests.guarantees.inputs.responsibility import counts_as_author
from tests.integrations.cli.test_client import CLIENT, git
from tests.integrations.cli.test_oidc_login import REPOSITORY_IDS, issuer
from tests.models_registry.scenario import MLMODEL
from tests.models_registry.vouchers.scenario import TrainingTeam
from tests.support.wait import wait_for

__all__ = ["issuer", "pack_builder"]
pytestmark = [pytest.mark.slow, pytest.mark.django_db(transaction=True)]


@pytest.fixture
def team(anna, settings):
    settings.OUTGOING_ALLOWED_HOSTS = ["127.0.0.1"]
    return TrainingTeam(anna, f"churn-{uuid4().hex[:8]}")


@pytest.fixture
def register(team, live_server, tmp_path):
    """Return a function that runs ``register --model`` in a folder."""

    def run(number, token, *arguments, folder=tmp_path, **variables):
        variables |= {"GATEHOUSE_URL": live_server.url, "GATEHOUSE_PROJECT": "orders"}
        variables |= {"GATEHOUSE_TOKEN": token, "PATH": "/usr/local/bin:/usr/bin:/bin"}
        command = [sys.executable, "-I", CLIENT, "register", "--model", f"{team.name}/{number}"]
        return subprocess.run(
            [*command, *arguments], cwd=folder, env=variables, capture_output=True, text=True,
            check=False, timeout=100,
        )  # fmt: skip

    return run


def commit(folder, name: str) -> str:
    identity = ("-c", f"user.name={name}", "-c", f"user.email={name}@example.com")
    variables = {f"GIT_{role}_EMAIL": f"{name}@example.com" for role in ("AUTHOR", "COMMITTER")}
    git(folder, *identity, "commit", "--allow-empty", "-m", "Change the training", **variables)
    return git(folder, "rev-parse", "HEAD")


def get_job_people() -> set[str]:
    authors = Voucher.objects.latest("pk").authors
    return {row.get("login") or row["email"].partition("@")[0] for row in authors}


def test_reviewer_cannot_ship_alone_under_another_name(pack_builder, team, tmp_path):
    team.link(factories.person("colleague"), "colleague")
    team.link(team.ci, "airflow")
    for name in ("colleague", "airflow"):
        team.train(name)
        request = team.request_automatically()
        assert team.approve(request, team.rita) == "awaiting_approval"
        assert f'{name} <span class="gh-quiet">(client-reported)' in team.read(request, team.ann)
        assert team.get_independence(request) == "yes"

    team.link(team.rita, "rk")
    run = team.writer.run(user="rk", metrics=[("accuracy", 0.9, 0)])
    tags = [{"key": "mlflow.user", "value": "colleague"}]
    team.writer.call("POST", "runs/log-batch", run_id=run, tags=tags)
    team.writer.version(team.name, run_id=run)
    team.registry.sync()
    assert counts_as_author(team.rita, team.request_automatically())

    team.vouch_as_job(team.train("root"), "mei")
    assert team.ship(team.request_automatically()).approvals.count() == 1
    assert_verified(pack_builder, tmp_path)
    assert_released_verifier_accepts(tmp_path / "pack", "--log-key", pack_builder.vkey)


def test_script_vouches_before_the_sync_while_its_run_is_open(team, register):
    token = factories.token(team.mei, ["read", "artifacts", "releases"])

    def register_and_sync(number):
        with ThreadPoolExecutor() as pool:
            job = pool.submit(register, number, token)
            wait_for(Hint.objects.exists, seconds=60)
            team.registry.process_hints()
            return job.result()

    result = register_and_sync(team.register(finished=False))
    assert (result.returncode, Voucher.objects.get().digest) == (0, ""), result.stderr
    assert not team.project.change_requests.exists()
    result = register_and_sync(2)
    assert (result.returncode, "has no version 2" in result.stderr) == (2, True)


def test_folder_must_have_the_files_of_the_version(team, register, tmp_path):
    version, token = team.train(), factories.token(team.mei)
    (tmp_path / "model/env").mkdir(parents=True)
    (tmp_path / "model/MLmodel").write_text(MLMODEL)
    (tmp_path / "model/env/requirements.txt").write_text("scikit-learn==1.9.1\n")
    assert "Its files differ from yours" in register(1, token, "model").stderr
    assert "takes only the folder" in register(1, token, "modle").stderr
    (tmp_path / "model/model.skops").write_text(f"weights of {version.run_id}")
    assert register(1, token, "model").returncode == 0
    assert Voucher.objects.get().digest == version.digest


def test_job_reports_its_starter_and_the_authors_since_the_deployed_version(
    team, register, issuer, tmp_path
):
    token, checkout = factories.token(team.ci), tmp_path / "checkout"
    assert "Run it in a Git checkout" in register(team.train().number, token).stderr
    git(tmp_path, "init", checkout)
    for name in ("ben", "mei"):
        commit(checkout, name)
    register(1, token, folder=checkout)
    assert get_job_people() == {"ben", "mei"}
    assert team.ship(team.request_automatically()).approvals.count() == 1

    register(team.train().number, token, folder=checkout, GITHUB_TRIGGERING_ACTOR="ann")
    assert get_job_people() == {"ann", "mei"}

    commit(checkout, "rita")
    head = commit(checkout, "mei")
    trust = {"issuer": issuer.url, "kind": "github", "claims": REPOSITORY_IDS}
    create_oidc_trust(team.ci.service_account, **trust, by=get_system_user())
    claims = {"repository": "acme/churn", "sha": head, "ref": "refs/heads/main", "actor": "ben"}
    for _ in range(2):  # a version that was not deployed does not clear its commits
        job_token = exchange_identity_token(issuer.token(**REPOSITORY_IDS, **claims))[1]
        register(team.train().number, job_token, folder=checkout)
        assert get_job_people() == {"ben", "mei", "rita"}

    git(tmp_path, "clone", "--depth=1", f"file://{checkout}", "shallow")
    result = register(team.train().number, token, folder=tmp_path / "shallow")
    assert (result.returncode, "Fetch the full history" in result.stderr) == (0, True)
