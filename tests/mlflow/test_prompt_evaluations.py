"""The scores of ``mlflow.genai.evaluate`` satisfy the unedited LLM preset, for exactly the version used."""

import os
import subprocess
from pathlib import Path

import pytest

from catalog.actions.add_identity import add_identity
from deployments.runner.model_metrics import enqueue_metric_refreshes, refresh_due_metrics
from devkit.launcher.ports import free_port
from models_registry.actions.create_registry import RegistrySpec, create_registry
from models_registry.actions.vouch import vouch_for_version
from models_registry.models import ModelVersion, Registry
from releases.errors import SelfApproval
from releases.models import Evidence
from releases.policy_presets import get_policy_presets
from tests.mlflow.test_prompts import REPORT
from tests.models_registry.scenario import RegistryScenario
from tests.releases.team import Team

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]

PREFIX = "scored"


@pytest.fixture(scope="module")
def evaluate(real_mlflow):
    """Return a function that runs a case of the script, in one process that has MLflow loaded."""
    with subprocess.Popen(
        [real_mlflow.python, Path(__file__).with_name("evaluate_prompts.py"), PREFIX],
        env=real_mlflow.build_client_environment(os.environ),
        cwd=real_mlflow.home,
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
    ) as process:

        def run(*lines):
            for line in lines:
                process.stdin.write(f"{line}\n")
                process.stdin.flush()
                assert process.stdout.readline().strip() == line

        yield run


class PromptTeam(Team):
    """Cai writes the prompt."""

    def __init__(self, url, name, **changes):
        super().__init__(preset="llm-application", **changes)
        self.name = f"{PREFIX}-{name}"
        spec = RegistrySpec(tracking_url=url, name_pattern=self.name)
        registry = create_registry(self.project, "main", spec, by=self.admin)
        self.mlflow = RegistryScenario(self.project, registry)
        self.mlflow.sync()
        for version in ModelVersion.objects.all():
            vouch_for_version(version, by=self.cai)

    def prompt(self, number=1):
        return self.mlflow.version(self.name, number).artifact_version

    def submit(self, *others, number=1):
        request = self.request(self.prompt(number), *others)
        refresh_due_metrics(self.mlflow.registry.pk)
        return self.refresh(request)

    def poll(self, request=None):
        """Run the next periodic sweep and its job."""
        ModelVersion.objects.update(metrics_checked_at=None)
        enqueue_metric_refreshes()
        refresh_due_metrics(self.mlflow.registry.pk)
        return request and self.refresh(request)

    def read_prompt(self, number=1):
        version = self.mlflow.version(self.name, number)
        return self.browser(self.ben).get(f"/model-versions/{version.pk}/").text


@pytest.fixture
def make_team(db, real_mlflow, settings):
    settings.OUTGOING_ALLOWED_HOSTS = ["127.0.0.1"]
    return lambda name, **changes: PromptTeam(real_mlflow.url, name, **changes)


def test_score_counts_only_for_the_version_that_was_loaded(evaluate, make_team):
    evaluate("register exact 2", "run exact hard 0.7")
    team = make_team("exact")
    waiting = team.request(team.prompt(1), team.build("cai", report=None))
    assert waiting.state == "checking"
    request = team.poll(waiting)
    assert request.state == "awaiting_approval", request.blocking
    for page in (team.read(request, team.ben), team.read_prompt()):
        assert "has_word/mean 0.75" in page
    team.ship(request)
    model = team.mlflow.model(team.name)
    assert "has_word/mean" in team.browser(team.ben).get(f"/models/{model.pk}/", follow=True).text
    assert "no MLflow evaluation of scored-exact 2" in team.submit(number=2).blocking[0]
    assert "has_word" not in team.read_prompt(2)
    team.poll()
    assert Evidence.objects.count() == 1


@pytest.mark.parametrize("case", ["by_alias", "loaded_in_the_run"])
def test_clear_link_passes(evaluate, make_team, case):
    evaluate(case)
    team = make_team(case)
    assert team.submit().state == "awaiting_approval"
    assert Evidence.objects.get().artifact_version == team.prompt(1)


@pytest.mark.parametrize(
    ("case", "message"),
    [
        ("loaded_before_the_run", "a predict_fn that calls load_prompt"),
        ("two_prompts", "loaded 2 prompt versions"),
        ("two_versions", "loaded 2 prompt versions"),
        ("unpinned", "does not record which version"),
        ("unfinished", "has not finished"),
        ("failed_run", "failed or was stopped"),
        ("scorer_error", "could not be scored"),
        ("predict_error", "could not be scored"),
        ("numeric", "Set quality_criteria"),
    ],
)
def test_unclear_run_is_no_pass_until_a_clear_one_follows(evaluate, make_team, case, message):
    evaluate(case)
    team = make_team(case)
    request = team.submit()
    assert request.state == "blocked"
    assert message in request.blocking[0]
    if case != "scorer_error":  # that needs its other scorer too
        evaluate(f"run {case}")
        assert team.poll(request).state == "awaiting_approval"


def test_failure_ends_only_with_the_same_test(evaluate, make_team, anna):
    evaluate("register failing", "run failing hard")
    team = make_team("failing")
    request = team.submit()
    assert "has_word/mean 0.75" in request.blocking[0]
    anna.call("POST", "runs/delete", run_id=Evidence.objects.get().facts["run"]["id"])
    evaluate("run failing easy")
    team.upload(request.release, REPORT, kind="model_tests")
    assert team.poll(request).state == "blocked"
    evaluate("run failing hard 0.7")
    assert team.poll(request).state == "awaiting_approval"
    page = team.read(request, team.ben)
    assert all(text in page for text in ("has_word/mean &gt;= 0.7", "Failed on 1 of 4 rows."))


def test_missed_criterion_is_not_ended_by_a_lower_one(evaluate, make_team):
    evaluate("register missed", "run missed hard 0.9", "run missed hard 0.5")
    assert make_team("missed").submit().state == "blocked"


def test_run_during_an_edit_does_not_count(evaluate, make_team):
    evaluate("register edited")
    team = make_team("edited")
    evaluate("edit edited 0.9", "run edited")
    team.mlflow.sync()
    evaluate("edit edited")
    team.mlflow.sync()
    assert "before the prompt was last edited" in team.submit().blocking[0]
    evaluate("edit edited 0.9", "run edited")
    team.poll()
    assert "The prompt was edited in MLflow" in team.read_prompt()


def test_new_code_with_the_same_prompt_needs_a_new_run(evaluate, make_team):
    evaluate("register reused", "run reused")
    team = make_team("reused")
    first = team.ship(team.submit(team.build("cai", report=None)))
    request = team.submit(team.build("cai", report=None))
    assert "was evaluated before api 1.0." in request.blocking[0]
    evaluate("run reused")
    team.ship(team.poll(request))
    assert team.roll_back(first, by=team.ben).state != "blocked"


def test_run_under_a_members_name_is_their_report(evaluate, make_team):
    evaluate("register named", "run named easy - ben")
    team = make_team("named")
    add_identity(team.ben, kind="mlflow", value="ben", by=team.admin)
    request = team.submit()
    assert request.gate_results.get(name="evaluations").manual_uploaders == [team.ben.pk]
    codes = {risk["code"] for risk in request.risks}
    assert ("manual_evidence" in codes, "unconfirmed_credential" in codes) == (True, False)
    with pytest.raises(SelfApproval):
        team.approve(request, team.ben)


def test_unclear_run_does_not_block_an_uploaded_report(evaluate, make_team):
    evaluate("register uploaded", "edit uploaded 0.2")
    team = make_team("uploaded")
    request = team.submit()
    team.upload(request.release, REPORT, kind="model_tests")
    statement = team.refresh(request).statement
    evaluate("run uploaded", "edit uploaded 0.9", "run uploaded")
    assert (team.poll(request).state, request.statement) == ("awaiting_approval", statement)


@pytest.mark.parametrize("per_release", [True, False])
def test_gate_that_requires_ci_takes_no_pass_from_mlflow(evaluate, make_team, per_release):
    name = f"ci-{per_release}"
    evaluate(f"register {name}", f"run {name}")
    [gate] = get_policy_presets()["llm-application"]["document"]["gates"]
    team = make_team(name, gates=[gate | {"require_ci": True, "per_release": per_release}])
    assert team.submit().state == "blocked"
    assert Evidence.objects.get().outcome == "pass"


def test_outage_is_named(evaluate, make_team):
    evaluate("register outage")
    team = make_team("outage")
    Registry.objects.update(tracking_url=f"http://127.0.0.1:{free_port()}")
    assert "could not be read from MLflow" in team.submit().blocking[0]


@pytest.mark.parametrize("data", ["hard", "easy"])
def test_failure_of_an_abandoned_version_ends_with_the_same_test(evaluate, make_team, data):
    name = f"fixed-{data}"
    evaluate(f"register {name} 3", f"run {name} easy - job 1", f"run {name} hard - job 2")
    evaluate(f"run {name} {data} 0.7 job 3")
    team = make_team(name)
    team.ship(team.submit())
    codes = {risk["code"] for risk in team.submit(number=3).risks}
    assert ("unrepeated_check" in codes) is (data == "easy")
