"""``ship`` and ``release`` with imported models and charts, as a data scientist without a Git checkout."""

import subprocess
import sys

import pytest

from deployments.actions.submit_manual_result import submit_manual_result
from deployments.runner.model_metrics import refresh_due_metrics
from models_registry.models import Hint
from releases.actions.create_release import create_release
from releases.models import ChangeRequest, Evidence, Release
from tests import factories
from tests.deployments.executors.gitops.scenario import turn
from tests.deployments.scenario import DeploymentScenario
from tests.integrations.cli.test_client import CLIENT
from tests.models_registry.conftest import anna, fake_mlflow
from tests.models_registry.scenario import RegistryScenario, register_trained_version
from tests.support.wait import wait_for

__all__ = ["anna", "fake_mlflow"]
pytestmark = [pytest.mark.django_db(transaction=True), pytest.mark.slow]
NAME = "Crédit Risk, v2.1 (EU) a=b"


@pytest.fixture
def environments():
    return DeploymentScenario.make()


@pytest.fixture
def scenario(environments, fake_mlflow, anna):
    for name in (NAME, "fraud"):
        anna.model(name)
        for _ in range(2):
            register_trained_version(anna, name)
    return RegistryScenario.make(fake_mlflow.url, environments.project)


@pytest.fixture
def run(scenario, live_server, tmp_path):
    """Run the CLI while doing a worker's job, and return the exit status and output."""
    token = factories.token(factories.member("dana", scenario.project, "data-scientist"))
    variables = {
        "GATEHOUSE_URL": live_server.url,
        "GATEHOUSE_PROJECT": "payments",
        "GATEHOUSE_TOKEN": token,
    }

    def run(*words):
        with subprocess.Popen(
            [sys.executable, "-I", CLIENT, *words], env=variables, cwd=tmp_path, text=True,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
        ) as process:  # fmt: skip

            def work():
                if Hint.objects.exists():
                    scenario.process_hints()
                refresh_due_metrics(scenario.registry.pk)
                return process.poll() is not None

            wait_for(work, seconds=100, every=0.05)
            return process.returncode, process.stdout.read()

    return run


def get_items(version):
    rows = Release.objects.get(version=version).artifact_versions.all()
    return {str(row.model_version) for row in rows}


def test_ship_imports_the_version_and_reuses_its_release(run):
    for words in (
        ("staging", "--model", f"{NAME}/2"),
        ("staging", "--model", f"models:/main:{NAME}/2"),
        ("production", "--reuse", f"{NAME}=2"),
    ):
        assert "CR-" in run("ship", *words)[1]
    assert get_items("Credit-Risk-v2.1-EU-a-b-2") == {f"{NAME} 2"}
    assert (Release.objects.count(), ChangeRequest.objects.count()) == (1, 2)
    assert "Release fraud-2" in run("ship", "staging", "--reuse", "fraud=2")[1]


def test_ship_explains_a_version_that_is_not_imported(run, fake_mlflow, anna):
    def check(model, status, message, *options):
        code, output = run("ship", "staging", "--model", model, *options)
        assert (code, message in output) == (status, True), output

    check("fraud@champion", 2, "such as credit-risk/3")
    check("fraud/9", 2, "no version 9 of fraud")
    check("Fraud/1", 2, "no model named Fraud")
    register_trained_version(anna, "fraud", finished=False)
    check("fraud/3", 3, "Timed out waiting for the import", "--timeout", "1")
    fake_mlflow.faults.append(lambda *_: (503, b"{}"))
    check("fraud/4", 3, "HTTP 503")
    assert not Release.objects.exists()
    assert "CR-" in run("ship", "staging", "--model", "fraud/1")[1]


def test_release_includes_only_the_named_models(run):
    assert run("release", "--artifact", NAME, "--version", "2")[0] == 0
    assert "use --model NAME/N" in run("release", "--artifact", "fraud", "--version", "2")[1]
    assert "Several models have a version 1" in run("release", "--version", "1")[1]
    run("release", "--version", "1", "--reuse", "fraud=2")
    run(
        "release",
        "--version",
        "both",
        "--model",
        "fraud/1",
        "--model",
        f"{NAME}/2",
        "--expect",
        NAME,
    )
    run("release", "--model", "fraud/1")
    assert get_items("2") == {f"{NAME} 2"}
    assert get_items("1") == {"fraud 2"}
    assert get_items("both") == {"fraud 1", f"{NAME} 2"}
    assert get_items("fraud-1") == {"fraud 1"}


def test_ship_can_be_repeated_after_another_model_was_deployed(run, scenario, environments):
    scenario.sync()
    environments.set_executor("alias", environments.staging)
    for name in (NAME, "fraud"):
        run("ship", "staging", "--model", f"{name}/1")
        request = ChangeRequest.objects.latest("pk")
        deployment = turn(request)
        assert deployment.steps.filter(sentence__startswith=f"{name}@staging was set").exists()
    assert "already deployed" in run("ship", "staging", "--model", f"{NAME}/1")[1]
    assert ChangeRequest.objects.count() == 2


def deploy_manually(request):
    submit_manual_result(
        turn(request).pk, result="succeeded", comment="Done.", by=factories.admin()
    )


def test_server_completes_and_names_each_model_on_a_helm_target(run, environments):
    environments.set_executor("manual")
    deploy_manually(
        environments.request(environments.version("chart", kind="chart"), environments.version())
    )
    cluster = environments.cluster("http://127.0.0.1:9")
    environments.set_executor("helm", cluster=cluster, namespace="shop", helm_release="shop")
    for number in (1, 2, 2):
        status, output = run("ship", "staging", "--model", f"fraud/{number}")
        assert status == 0, output
    releases = [row.release for row in ChangeRequest.objects.order_by("number")[1:]]
    assert [(row.version, row.items.count()) for row in releases] == [
        ("fraud-1+1", 3),
        ("fraud-2+1", 3),
    ]
    assert "/change-requests/CR-" in run("wait", "--version", "fraud-2", "--timeout", "1")[1]


def test_ship_on_a_helm_target_does_not_release_other_deployed_models(run, environments):
    environments.set_executor("manual")
    chart, image = environments.version("chart", kind="chart"), environments.version()
    deploy_manually(environments.request(chart, image, environments.model()))
    cluster = environments.cluster("http://127.0.0.1:9")
    environments.set_executor("helm", cluster=cluster, namespace="shop", helm_release="shop")
    status, output = run("ship", "staging", "--version", "2.0", "--reuse", "payments-api")
    assert status == 0, output
    assert set(Release.objects.get(version="2.0+1").artifact_versions.all()) == {chart, image}


def test_rollback_restores_the_model_and_the_image(run, environments):
    environments.set_executor("manual")
    model, image = environments.model(), environments.version()
    worker = environments.version("worker", "9")
    for versions in ([model], [image], [environments.model(), environments.version(), worker]):
        deploy_manually(environments.request(*versions))
    assert "use --to" in run("rollback", "staging", "--reason", "Errors", "--version", "1")[1]
    for _ in range(2):
        status, output = run("rollback", "staging", "--reason", "Errors")
        assert (status, f"Rollback to {model}, {image}." in output) == (0, True), output
        assert "worker stays at 9" in output
    assert ChangeRequest.objects.filter(kind="rollback").count() == 1


@pytest.mark.parametrize(
    ("options", "kinds"),
    [
        ("--model fraud/1 --report a.json", ["model"]),
        ("--model fraud/1 --report a.json --artifact IMAGE --report a.json", ["image", "model"]),
        ("--artifact IMAGE --report a.json --model fraud/1 --report a.json", ["image"]),
        ("--artifact IMAGE --model fraud/1 --report a.json", ["image"]),
    ],
)
def test_ship_attaches_reports_to_their_artifact_or_model(run, tmp_path, options, kinds):
    (tmp_path / "a.json").write_text('{"accuracy": 0.9}')
    words = options.replace("IMAGE", f"registry.example.com/api@sha256:{'1' * 64}").split()
    _, output = run("ship", "staging", "--version", "1.0.0", "--report-kind", "metrics", *words)
    assert (
        sorted(Evidence.objects.values_list("artifact_version__artifact__kind", flat=True)) == kinds
    ), output


def test_check_evaluates_a_model_without_creating_a_release(run):
    assert "Dry run" in run("check", "staging", "--model", f"{NAME}/2")[1]
    assert run("check", "staging", "--model", "fraud/9")[0] == 2
    assert not Release.objects.exists()


def test_release_includes_an_imported_chart_only_if_it_is_named(run, environments):
    def release(label, *options, imported=True):
        chart = environments.version("shop-chart", label, kind="chart", commit="")
        environments.version("api", label)
        if imported:
            create_release(
                environments.project, version=f"imported-{label}", artifact_versions=[chart.pk],
                by=factories.admin(),
            )  # fmt: skip
        code, output = run("release", "--version", label, *options)
        assert code == 0, output
        return Release.objects.get(version=label).items.count(), "Not included" in output

    assert release("1.1.0") == (1, True)
    assert release("1.2.0", "--reuse", "shop-chart=1.2.0") == (2, False)
    assert release("1.3.0", "--expect", "shop-chart") == (2, False)
    assert release("1.4.0", imported=False) == (2, False)
