"""Three people take a model from an empty installation to a cluster, and retrain it."""

import json
import re
import shutil

import pytest
from playwright.sync_api import expect

from tests.cluster.conftest import KUBECONFIG
from tests.cluster.documented_roles import read_role_rules, use_account
from tests.journeys.model_tutorial import (
    finish_wizard,
    read_tutorial,
    run_mlflow,
    use_mlflow_python,
)
from tests.journeys.repository import Repository
from tests.journeys.team import ORDERS, TESTS, accept_invitation, copy, open_from_inbox
from tests.serving.service import IMAGE
from tests.serving.workload import DEPLOYMENT, measure_accuracy, read_container
from tests.support.manual_reader import open_reader
from tests.support.wait import wait_for

pytestmark = pytest.mark.timeout(1800)
MAX_ADMINISTRATOR_FORMS = 8


class Journey:
    """``forms`` has the URL of each form that was submitted, except for signing in and joining."""

    def __init__(self, reader, kubectl, namespace: str, mlflow: str) -> None:
        self.reader, self.kubectl, self.namespace, self.mlflow = reader, kubectl, namespace, mlflow
        self.url, self.forms = f"http://localhost:{reader.port}", []
        reader.page.on("request", self.record)

    def record(self, request) -> None:
        is_lookup = "/model-registries/models/" in request.url
        if request.method == "POST" and "/accounts/" not in request.url and not is_lookup:
            self.forms.append(request.url)

    def follow(self, start: str, end: str) -> None:
        self.reader.follow(read_tutorial(self.mlflow, start, end))

    def get(self, path: str) -> dict:
        return self.reader.page.request.get(f"{self.url}/api/v1/{path}").json()

    def set_up(self) -> None:
        reader = self.reader
        manifest = DEPLOYMENT.format(
            image=f"{IMAGE}:0", mlflow=self.mlflow, model="models:/Digits/latest"
        )
        self.kubectl("apply", "-n", self.namespace, "-f-", stdin=manifest)
        credentials = reader.layout.clusters / "main"
        shutil.copy(KUBECONFIG, credentials)
        use_account(self.kubectl, credentials, self.namespace, read_role_rules("kubernetes.md"))
        self.follow("Train a model", "Choose the destination")
        reader.follow(f"""
            Enter `production` in **Environments**, choose `A new Kubernetes cluster` in **Deployed by**,
            enter `main` in **Cluster name**, enter `main` in **Credentials file**,
            enter `{self.namespace}` in **Namespaces**, and select **Save environments**.
        """)
        links = finish_wizard(reader, self.mlflow)
        reader.page.get_by_text("Add this step").click()
        reader.follow("""
            **production: CR-1 is waiting for the invited approvers**.
            Choose `Shell script` in **CI system**, and select **Create pipeline**.
        """)
        reader.run(f"CI_TOKEN={copy(reader, 'New token for your pipeline')}\n")
        for name, link in links.items():
            accept_invitation(reader, name, link)

    def approve_import(self) -> None:
        """It protects production, so the first version needs a voucher too."""
        self.reader.sign_in("dana")
        self.wait_for_state(1, "awaiting_approval")
        self.reader.select("Approve")
        self.wait_for_state(1, "deployed")
        self.follow("Vouch for new versions", "Retrain")
        self.reader.run(
            f"gatehouse register --url {self.url} --project postcodes --model Digits/1\n"
        )
        self.reader.open(self.url)
        self.reader.sign_in("rita")

    def approve_model(self, number: int) -> float:
        """Approve as the only human action, and return the accuracy that the workload serves."""
        reader = self.reader
        open_from_inbox(reader, f"Postcodes Digits-{number}")
        reader.expect_text("accuracy")
        shown = reader.page.inner_text("main")
        reader.follow(f"Select **Approve**. **Digits-{number} is deployed to production**.")
        assert len(self.forms) == 1, self.forms
        self.forms.clear()
        container = read_container(self.kubectl, self.namespace)
        assert container["env"]["MODEL_URI"] == f"models:/Digits/{number}"
        reader.run(
            "python3 -c 'from data import *; print([X_test.tolist(), y_test.tolist()])' > holdout\n"
        )
        accuracy = measure_accuracy(
            reader, container, *json.loads((reader.directory / "holdout").read_text())
        )
        assert accuracy in map(float, re.findall(r"0\.\d+", shown))
        return accuracy

    def ship_image(self) -> str:
        """Ship Alice's commit from CI, and return the image's digest."""
        repository = Repository(self.reader, "orders", author="alice")
        repository.commit(
            "alice", "Add the service", {"orders.py": ORDERS, "test_orders.py": TESTS}
        )
        self.reader.run(f"""
            export GATEHOUSE_URL={self.url} GATEHOUSE_PROJECT=postcodes
            curl -fsSL "$GATEHOUSE_URL/cli/gatehouse" -o gatehouse
            git tag 1.0.0 && ./build.sh
            GATEHOUSE_TOKEN="$CI_TOKEN" python3 gatehouse ship production --version 1.0.0 \\
              --artifact image.json --report reports/tests.xml
        """)
        return json.loads((repository.path / "image.json").read_text())["containerimage.digest"]

    def wait_for_state(self, number: int, state: str) -> None:
        wait_for(lambda: self.get(f"change-requests/{number}/").get("state") == state, 90, every=1)
        self.reader.open(f"{self.url}/change-requests/CR-{number}/")


@pytest.fixture
def journey(browser, kubectl, namespace, tmp_path):
    with run_mlflow(tmp_path) as mlflow, open_reader(browser) as reader:
        reader.environment |= {"MODELS_SYNC_SECONDS": "5", "CARRY_OUT_STEADY_SECONDS": "1"}
        reader.run(f"gatehouse run --no-demo --port {reader.port}\n")
        use_mlflow_python(reader)
        yield Journey(reader, kubectl, namespace, mlflow)


def test_each_change_asks_one_person_after_eight_forms(journey, kubectl, namespace):
    reader, main = journey.reader, journey.reader.page.locator("main")
    journey.set_up()
    assert 0 < len(journey.forms) <= MAX_ADMINISTRATOR_FORMS, journey.forms
    journey.approve_import()
    journey.forms.clear()
    first = journey.approve_model(1)
    [record] = journey.get("model-inventory/")["results"]
    assert (record["owner"], record["risk_tier"]) == ("dana", "high")

    reader.run("python3 train.py 400\n")
    second = journey.approve_model(2)
    reader.run("python3 train.py 20\n")
    journey.wait_for_state(4, "blocked")
    expect(main).to_contain_text(
        re.compile(rf"0\.[0-7]\d*\s+Digits 2 has {second}"), timeout=60_000
    )
    assert read_container(kubectl, namespace)["env"]["MODEL_URI"] == "models:/Digits/2"
    reader.run("python3 train.py 1200\n")
    assert first < second < journey.approve_model(4)

    digest = journey.ship_image()
    journey.wait_for_state(6, "awaiting_approval")
    reader.select("Inbox")
    expect(main.get_by_role("heading", name="Inbox")).to_be_visible()
    expect(main).not_to_contain_text("Postcodes 1.0.0")
    reader.sign_in("dana")
    open_from_inbox(reader, "Postcodes 1.0.0")
    reader.follow("Select **Approve**. **1.0.0 is deployed to production**.")
    container = read_container(kubectl, namespace)
    assert container["image"].endswith(digest)
    assert container["env"]["MODEL_URI"] == "models:/Digits/4"

    reader.sign_in("rita")
    assert journey.get("projects/postcodes/environments/production/")["protected"]
    steps = read_tutorial(journey.mlflow, "Raise the floor", "Next steps")
    reader.follow(steps.replace("CR-1", "CR-2"))  # CR-1 is the import
    reader.run("cd\npython3 train.py 80\n")
    journey.wait_for_state(7, "blocked")
    expect(main).to_contain_text(re.compile(r"at least 0\.9\b"), timeout=60_000)
