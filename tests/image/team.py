"""A team on a Compose installation. Alice writes the code, and Bob approves it."""

import re

from tests.image.installation import CURL, Installation
from tests.journeys.repository import Repository
from tests.journeys.team import (
    ORDERS,
    TESTS,
    accept_invitation,
    open_from_inbox,
    set_up_project,
    start_pipeline,
)
from tests.support.manual_reader import Reader
from tests.support.wait import wait_for

REGISTER_MODEL = """
import mlflow
mlflow.set_tracking_uri("http://localhost:5000")
with mlflow.start_run() as run:
    mlflow.log_text("flavors: {}", "model/MLmodel")
client = mlflow.MlflowClient()
client.create_registered_model("churn")
client.create_model_version("churn", f"{run.info.artifact_uri}/model", run.info.run_id)
"""


class Team:
    def __init__(self, reader: Reader, installation: Installation) -> None:
        """Alice follows the setup wizard, and invites Bob by email."""
        self.reader, self.installation = reader, installation
        self.request_urls: dict[str, str] = {}
        self.repository = Repository(reader, "orders", author="alice")
        self.repository.commit(
            "alice", "Add totals", {"orders.py": ORDERS, "test_orders.py": TESTS}
        )
        self._open("/", "alice")
        set_up_project(reader, copies_links=False)
        link = re.search(r"https://\S+", self._wait_for_mail("bob", "nvit"))[0]
        assert link.startswith(installation.url)
        accept_invitation(reader, "bob", link)

    def _open(self, path: str, username: str) -> None:
        self.reader.open(f"{self.installation.url}{path}")
        self.reader.sign_in(username)

    def _wait_for_mail(self, username: str, text: str) -> str:
        return wait_for(lambda: self.installation.find_mail(username, text), 120, every=2)["text"]

    def request(self, version: str) -> None:
        """Start the pipeline, which then waits for the approval."""
        self.repository.commit("alice", f"Release {version}", {"VERSION": version})
        start_pipeline(self.reader, version)
        self._wait_for_mail("bob", version)

    def approve(self, version: str) -> None:
        """Approve the request, and check that the waiting pipeline deploys it once."""
        self._open("/", "bob")
        open_from_inbox(self.reader, f"Orders {version} → production")
        self.reader.follow(f"Select **Approve**. It shows **{version} is deployed to production**.")
        self.request_urls[version] = self.reader.page.url
        self.reader.run("wait $!\n")
        assert self.repository.read_deployments() == [f"Release {v}" for v in self.request_urls]

    def check_deployed(self, version: str) -> None:
        self.reader.open(self.request_urls[version])
        self.reader.sign_in("bob")
        self.reader.expect_text(f"{version} is deployed to production")

    def connect_mlflow(self) -> None:
        self.installation.run(f"{CURL} localhost:5000/health")
        self.installation.run("docker compose exec -T mlflow python -", stdin=REGISTER_MODEL)
        self._open("/projects/orders/new-model-registry/", "alice")
        self.reader.follow("""
            Enter `bundled` in **Name**, enter `http://mlflow:5000` in **URL**,
            enter `*` in **Model name patterns**, and select **Add registry**.
        """)
        self._wait_for_text("/projects/orders/models/", "churn")

    def resume_deployments(self) -> None:
        self._open("/after-restore/", "alice")
        self.reader.page.get_by_role("button", name="Resume deployments").click()
        self.reader.open(f"{self.installation.url}/after-restore/")
        self.reader.expect_text("Deployments are not paused for a restore.")

    def check_health(self) -> None:
        """Docker, `audit_doctor` and the System status page find nothing wrong."""
        self.installation.run("docker compose exec web python manage.py audit_doctor")
        self._open("/system/", "alice")
        self._wait_for_text("/system/", "All components are healthy")
        self.installation.wait_until_healthy()

    def _wait_for_text(self, path: str, text: str) -> None:
        page = self.reader.page
        self.reader.open(f"{self.installation.url}{path}")
        try:
            wait_for(lambda: page.reload() and text in page.inner_text("main"), 120, every=2)
        except AssertionError as error:
            error.add_note(page.inner_text("main"))
            raise
