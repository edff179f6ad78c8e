"""A project with an image and a model, under the Small team preset. Dana submits, Viktor approves."""

import json
import re
import shutil
from itertools import pairwise

import yaml
from playwright.sync_api import expect

from tests.cluster.conftest import KUBECONFIG
from tests.cluster.documented_roles import read_role_rules, use_account
from tests.journeys.repository import Repository
from tests.journeys.team import ORDERS, TESTS
from tests.serving.workload import DEPLOYMENT, measure_accuracy, read_container
from tests.support.manual_reader import ROOT
from tests.support.wait import wait_for

IMAGE = "registry.example.com/orders-api"
PRESET = json.loads((ROOT / "releases/policy_presets/small-team.json").read_text())["document"]
TRAIN = """\
import json, os, pathlib, mlflow
from sklearn.datasets import load_digits
from sklearn.linear_model import RidgeClassifier
from sklearn.model_selection import train_test_split

X, X_test, y, y_test = train_test_split(*load_digits(return_X_y=True), random_state=0)
scores = {}
for number in range(1, 6):  # each version learns two more digits
    model = RidgeClassifier().fit(X[y < 2 * number], y[y < 2 * number])
    with mlflow.start_run(tags={"mlflow.user": "dana"}):
        info = mlflow.sklearn.log_model(model, name="model", pip_requirements=["scikit-learn"])
    version = mlflow.register_model(info.model_uri, os.environ["GATEHOUSE_PROJECT"]).version
    scores[version] = model.score(X_test, y_test)
pathlib.Path("../holdout.json").write_text(json.dumps([scores, X_test.tolist(), y_test.tolist()]))
"""


class Service:
    """The project, its cluster and its model have the name of the namespace."""

    def __init__(self, reader, kubectl, mlflow: str, name: str) -> None:
        self.reader, self.kubectl, self.mlflow, self.name = reader, kubectl, mlflow, name
        self.url = f"http://localhost:{reader.port}/projects/{name}/"
        self.production = f"{self.url}environments/production/"
        self.digests, self.checks_predictions = {}, False
        self.repository = Repository(reader, name, author="dana")
        files = {"orders.py": ORDERS, "test_orders.py": TESTS, "train.py": TRAIN}
        self.repository.commit("dana", "Add the service", files)
        reader.run(f"""
            export GATEHOUSE_URL=http://localhost:{reader.port} GATEHOUSE_PROJECT={name}
            export GATEHOUSE_TOKEN="$DANA_TOKEN" MLFLOW_TRACKING_URI={mlflow}
            curl -fsSL "$GATEHOUSE_URL/cli/gatehouse" -o gatehouse
            python3 train.py
        """)
        self.scores, *self.holdout = json.loads((reader.directory / "holdout.json").read_text())
        assert all(better - worse > 0.1 for worse, better in pairwise(self.scores.values()))
        self.build("1.0.0")
        self.values = {
            "image": f"{IMAGE}:1.0.0@{self.digests['1.0.0']}",
            "model": f"models:/{name}/1",
            "mlflow": mlflow,
        }
        self.manifest = DEPLOYMENT.format(**self.values)

    def build(self, version: str) -> None:
        self.repository.commit("dana", f"Release {version}", {"VERSION": version})
        self.reader.run(f"git tag {version}\n./build.sh\n")
        metadata = json.loads((self.repository.path / "image.json").read_text())
        self.digests[version] = metadata["containerimage.digest"]

    def create_project(self, *role_pages: str, **target) -> None:
        """The cluster's account gets only the Roles on these pages of the manual."""
        self.wait_for_rollout()
        credentials = self.reader.layout.clusters / self.name
        shutil.copy(KUBECONFIG, credentials)
        rules = [rule for page in role_pages for rule in read_role_rules(page)]
        use_account(self.kubectl, credentials, self.name, rules)
        environment = {
            "name": "production",
            "tier": "production",
            "policy": {"name": "small-team", "version": 1},
            "target": {"cluster": self.name, "namespace": self.name, **target},
        }
        registry = {"name": "mlflow", "tracking_url": self.mlflow, "name_pattern": self.name}
        project = {
            "slug": self.name,
            "name": self.name,
            "risk_tier": "medium",
            "model_registries": [registry],
            "environments": [environment],
            "members": [{"user": user, "role": "release-manager"} for user in ("dana", "viktor")],
        }
        document = {
            "schema": "gatehouse.config/v1",
            "clusters": [{"name": self.name, "credentials": self.name}],
            "policies": [{"name": "small-team", "versions": [{"version": 1, "document": PRESET}]}],
            "projects": [project],
        }
        (self.reader.directory / "project.yaml").write_text(yaml.safe_dump(document))
        self.reader.run(
            'GATEHOUSE_TOKEN="$ALICE_TOKEN" python3 gatehouse config apply ~/project.yaml\n'
        )

    def wait_for_rollout(self) -> None:
        self.kubectl("rollout", "status", "-n", self.name, "deployment/api", "--timeout=2m")

    def import_live_state(self) -> None:
        """Bind the model that the connection test finds, and import it with the image."""
        self.reader.follow(f"Open <{self.url}>, and sign in as `alice`.")
        self.open_model_version(1)
        self.reader.follow(f"""
            Open <{self.production}settings/target/>, and select **Test connection**.
            Under **Discovered models**, select **Bind {self.name}**, and select **Save**.
            Open <{self.production}settings/target/>, sign in as `dana`, and select **Import live state**.
            It **Includes {self.name} 1**. Enter `Adopt it.` in **Reason**, and select **Submit import**.
        """)
        self.approve()

    def follow_link(self, url: str, name) -> None:
        """Reload the page until its content has the link, and select it."""
        link = self.reader.page.locator("main section, main table, main .gh-notice").get_by_role(
            "link", name=name
        )
        wait_for(lambda: self.reader.open(url) or link.count(), seconds=60, every=2)
        link.first.click()

    def open_model_version(self, number: int) -> None:
        self.follow_link(f"{self.url}models/", self.name)
        self.follow_link(self.reader.page.url, re.compile(rf"^(Version |{self.name} )?{number}$"))

    def deploy_with_button(self, model: int) -> None:
        self.reader.sign_in("dana")
        self.open_model_version(model)
        self.reader.select("Deploy to production")
        self.approve()

    def ship(self, *, model: int = 0, image: str = "", outcome: str = "deployed") -> None:
        options = f"--model {self.name}/{model}" if model else ""
        if image:
            self.build(image)
            options += f" --version {image} --artifact image.json --report reports/tests.xml"
        self.reader.run(f"python3 gatehouse ship production {options}\n")
        self.reader.open(re.search(r"http\S+/change-requests/CR-\d+/", self.reader.output)[0])
        self.approve(outcome)

    def approve(self, outcome: str = "deployed") -> None:
        """Approve the open request, and wait for its end."""
        self.reader.follow("Sign in as `viktor`, and select **Approve**.")
        self.wait_for_end(outcome)

    def wait_for_end(self, outcome: str = "deployed") -> None:
        self.reader.page.wait_for_url(re.compile(r"/change-requests/CR-"))
        label = re.search(r"CR-\d+", self.reader.page.url)[0]
        self.reader.run(
            f"python3 gatehouse wait {label} --timeout 2m --output json >~/result || true\n"
        )
        result = json.loads((self.reader.directory / "result").read_text())
        assert result.get("state") == outcome, result

    def check_deployed(self, model: int, image: str) -> None:
        """Assert that Gatehouse shows these versions, and that the workload has them."""
        self.reader.follow(f"Open <{self.production}>. It is **In sync**.")
        rows = self.reader.page.locator("#seen").get_by_role("rowheader")
        for name, version in ((self.name, model), ("orders-api", image)):
            shown = rows.get_by_role("link", name=re.compile(f"^{name} "))
            expect(shown).to_have_text(f"{name} {version}")
        self.check_workload(model, image)

    def check_workload(self, model: int, image: str) -> None:
        container = read_container(self.kubectl, self.name)
        if self.checks_predictions:
            accuracy = measure_accuracy(self.reader, container, *self.holdout)
            assert accuracy == self.scores[str(model)], (accuracy, self.scores)
        assert container["env"]["MODEL_URI"] == f"models:/{self.name}/{model}", container
        assert container["image"].endswith(f"@{self.digests[image]}"), container
