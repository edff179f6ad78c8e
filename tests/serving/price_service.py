"""A service that loads a regression model, and that Helm has installed in staging and production."""

import hashlib
import json
import subprocess

from tests.journeys.repository import Repository
from tests.journeys.team import ORDERS, TESTS
from tests.serving.company import CHART_VERSIONS, Company
from tests.serving.workload import read_container
from tests.support.wait import wait_for

IMAGE = "registry.example.com/orders-api"
COLUMNS = ("area", "rooms", "age")
"""``mlflow_client.py`` also has the column ``garden``."""
ENVIRONMENTS = tuple(CHART_VERSIONS)


class PriceService:
    """The steps of its team. Several services can share a model.

    Attributes:
        images: the tag and the columns that each image sends to its model, by digest.
        training_line: what the wizard says to append to the training script.
    """

    def __init__(self, company: Company, slug: str, model: str) -> None:
        self.company, self.reader, self.slug, self.model = company, company.reader, slug, model
        self.images: dict[str, tuple[str, list[str]]] = {}
        self.training_line = self.pipeline_token = ""
        self.repository = Repository(self.reader, slug, author="alice")
        self.repository.commit(
            "alice", "Add the service", {"orders.py": ORDERS, "test_orders.py": TESTS}
        )

    def train(self, *, columns=COLUMNS, bias: int = 0, holdout: int = 1) -> int:
        """Register a version, and return its number. Its RMSE is about hypot(22,000, bias)."""
        return self.company.call_mlflow(
            "train", name=self.model, columns=columns, bias=bias, holdout=holdout,
            last_line=self.training_line, token=self.company.trainer_token,
        )  # fmt: skip

    def sweep(self, *biases: int) -> list[int]:
        """Train one model for each bias, register them all, and return their numbers."""
        return self.company.call_mlflow(
            "sweep", name=self.model, columns=COLUMNS, biases=biases, holdout=1,
            last_line=self.training_line, token=self.company.trainer_token,
        )  # fmt: skip

    def commit_image(self, tag: str, *, columns=COLUMNS) -> str:
        """Commit and tag code that sends these columns. Return the digest that `build.sh` will give it."""
        self.reader.run(f"cd {self.repository.path}\n")
        files = {"VERSION": tag, "columns.json": json.dumps(columns)}
        self.repository.commit("alice", f"Release {tag}", files)
        self.reader.run(f"git tag {tag}\n")
        archive = subprocess.check_output(["git", "archive", "HEAD"], cwd=self.repository.path)
        digest = f"sha256:{hashlib.sha256(archive).hexdigest()}"
        self.images[digest] = tag, list(columns)
        return digest

    def install(self, tag: str, model: int, *, columns=COLUMNS) -> None:
        """Install a new image with plain Helm, with another version of the chart in each environment."""
        image = f"{IMAGE}:{tag}@{self.commit_image(tag, columns=columns)}"
        uri = f"models:/{self.model}/{model}"
        for environment, chart in CHART_VERSIONS.items():
            self.company.create_namespace(f"{self.slug}-{environment}")
            self.reader.run(
                f"helm install api ~/charts/api-{chart}.tgz --namespace {self.slug}-{environment} "
                f"--set image={image},model={uri},mlflow={self.company.mlflow}\n"
            )
        for environment in ENVIRONMENTS:
            self.company.kubectl(
                "rollout", "status", "-n", f"{self.slug}-{environment}", "deployment/api"
            )

    def start_pipeline(self) -> None:
        """Run the wizard's `release.sh` in the background, for the newest commit."""
        self._run_as_ci(f"sh ~/{self.slug}-release.sh &\n")

    def finish_pipeline(self) -> None:
        self.reader.run("wait $!\n")

    def ship(self, environment: str, tag: str, model: int) -> None:
        """Build the newest commit, and request its image together with a model version."""
        self._run_as_ci(
            f"./build.sh\ngatehouse ship {environment} --version {tag} --model {self.model}/{model} "
            "--artifact image.json --report reports/tests.xml\n"
        )

    def add_model(self, tag: str, model: int) -> None:
        """Request a model with an image that the pipeline has built, as its owner's task says."""
        self._run_as_ci(
            f"gatehouse ship staging --version {tag}-model-{model} --model {self.model}/{model} "
            f"--reuse orders-api={tag}\n"
        )

    def _run_as_ci(self, commands: str) -> None:
        self.reader.run(
            f"cd {self.repository.path}\nexport GATEHOUSE_URL={self.company.url} "
            f"GATEHOUSE_PROJECT={self.slug} GATEHOUSE_TOKEN={self.pipeline_token}\n{commands}"
        )

    def list_requests(self, environment: str = "production") -> list[dict]:
        """Newest first."""
        path = f"projects/{self.slug}/change-requests/?environment={environment}"
        return self.company.get(path)["results"]

    def wait_for_request(self, release: str, state: str, environment: str = "production") -> int:
        """Return the number of the request whose release's name starts like this."""

        def find():
            rows = self.list_requests(environment)
            own = (row for row in rows if row["release"]["version"].startswith(release))
            return next((row["number"] for row in own if row["state"] == state), None)

        try:
            return wait_for(find, seconds=90, every=0.5)
        except AssertionError as error:
            for row in (row for name in ENVIRONMENTS for row in self.list_requests(name)):
                reasons = self.company.get(f"change-requests/{row['number']}/")["reasons"]
                error.add_note(
                    f"{row['label']} {row['release']['version']} {row['state']}: {reasons}"
                )
            raise

    def open_request(self, release: str, name: str) -> None:
        """Open the release's request for production as this person, once it awaits approval."""
        number = self.wait_for_request(release, "awaiting_approval")
        self.company.sign_in(name)
        self.reader.open(f"{self.company.url}/change-requests/CR-{number}/")

    def open_environment(self) -> None:
        self.reader.open(f"{self.company.url}/projects/{self.slug}/environments/production/")

    def approve(self, release: str, *names: str) -> None:
        """Have these people approve the release's request for production, and wait for its deployment."""
        for name in names:
            self.open_request(release, name)
            self.reader.select("Approve")
        self.wait_for_request(release, "deployed")

    def predict(self, environment: str) -> tuple[str, int]:
        """Send the deployed image's columns to the deployed model. Return the tag and the version."""
        container = read_container(self.company.kubectl, f"{self.slug}-{environment}")
        tag, columns = self.images[container["image"].partition("@")[2]]
        uri = container["env"]["MODEL_URI"]
        assert self.company.call_mlflow("predict", uri=uri, columns=columns) > 0
        return tag, int(uri.rpartition("/")[2])

    def check_serving(self, tag: str, model: int) -> None:
        """Both environments predict with these versions, and keep their own charts."""
        for environment, chart in CHART_VERSIONS.items():
            assert self.predict(environment) == (tag, model), environment
            self.reader.run(f"helm list --namespace {self.slug}-{environment}\n")
            self.reader.expect_output(f"deployed…api-{chart}")

    def list_open_findings(self) -> list[dict]:
        return self.company.get(f"findings/?project={self.slug}&state=open")["results"]
