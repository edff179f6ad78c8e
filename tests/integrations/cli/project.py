"""A project whose pipeline builds a file, and deploys it with the CLI as a separate process."""

import pytest

from catalog.actions.update_environment import update_environment
from deployments.actions.set_target import TargetSpec, set_target
from releases.models import ChangeRequest
from tests import factories
from tests.integrations.cli.test_client import git
from tests.integrations.cli.test_deploy import approve_newest

FILE = "dist/orders.tar.gz"
DEPLOY_FILE = "cat dist/* >> deployed"

both_modes = pytest.mark.parametrize("project", ["enforced", "report-only"], indirect=True)
report_only = pytest.mark.parametrize("project", ["report-only"], indirect=True)


class Project:
    def __init__(self, run, checkout, environment):
        self.run, self.checkout, self.environment = run, checkout, environment

    def commit(self, *labels):
        for label in labels:
            git(self.checkout, "commit", "-q", "--allow-empty", "-m", f"Add {label}")
            git(self.checkout, "tag", label)

    def cli(self, label, *args, status=0):
        """Run a command on the label's commit, and return its output."""
        git(self.checkout, "checkout", "-q", label)
        result = self.run(*args, GATEHOUSE_VERSION=label)
        assert result.returncode == status, result.stdout + result.stderr
        return result.stdout + result.stderr

    def write(self, text, path=FILE):
        (self.checkout / path).parent.mkdir(exist_ok=True)
        (self.checkout / path).write_text(f"{text}\n")

    def build(self, label, *paths):
        for path in paths or [FILE]:
            self.write(label, path)
            self.cli(label, "register", path, "--report", "report.xml")
        self.cli(label, "release")

    def request(self, label, *options):
        self.cli(label, "request", "staging", *options)
        return ChangeRequest.objects.first() if self.environment.report_only else approve_newest()

    def deploy(self, label, *options, script=DEPLOY_FILE, status=0):
        command = ("deploy", "staging", "--timeout", "0", *options, "--", "sh", "-c", script)
        return self.cli(label, *command, status=status)

    def ship(self, label, *options):
        self.build(label)
        request = self.request(label, *options)
        self.deploy(label, "--no-downgrade")
        return request

    @property
    def deployed(self):
        log = self.checkout / "deployed"
        return log.read_text().split() if log.exists() else []


@pytest.fixture
def project(request, run, checkout, world):
    staging = world.project.environments.get(name="staging")
    set_target(staging, TargetSpec(executor="pipeline"), by=factories.admin())
    if getattr(request, "param", "") == "report-only":
        staging = update_environment(staging, report_only=True, by=factories.admin())
    return Project(run, checkout, staging)


def get_state(request):
    return ChangeRequest.objects.get(pk=request.pk).state
