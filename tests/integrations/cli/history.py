"""A real repository whose builds the CLI registers, and the changes between those builds."""

import gzip
import subprocess
import sys
from dataclasses import dataclass
from itertools import count
from pathlib import Path

import pytest

from catalog.models import ArtifactVersion
from releases.contents.change_history import find_change_history
from releases.contents.commits import get_commits_between
from releases.contents.deployed_versions import DeployedVersion
from releases.contents.version_changes import build_version_changes
from tests import factories
from tests.deployments.scenario import DeploymentScenario
from tests.integrations.cli.test_client import CLIENT, git
from tests.support.api_clients import create_api_token

RELEASED_CLIENT = Path(__file__).parents[2] / "upgrades/b2e28b56/gatehouse.py.gz"


class Repository:
    def __init__(self, path, url, scenario=None):
        self.path, self.url, self.client = path, url, CLIENT
        self.scenario = scenario or DeploymentScenario.make()
        self.project = self.scenario.project
        self.ci = factories.service_account(self.project).user
        self.token = create_api_token(self.ci, ["read", "artifacts", "releases", "changes"])
        self.numbers = count(1)
        path.mkdir()
        self.git("init", "--initial-branch=main")

    def use_released_cli(self):
        self.client = self.path.parent / "gatehouse.py"
        self.client.write_bytes(gzip.decompress(RELEASED_CLIENT.read_bytes()))

    def git(self, *args, by="wanda", date=""):
        values = {"NAME": by, "EMAIL": f"{by}@example.com", "DATE": date}
        identity = {
            f"GIT_{role}_{name}": value
            for role in ("AUTHOR", "COMMITTER")
            for name, value in values.items()
        }
        return git(self.path, *args, **identity)

    @property
    def head(self):
        return self.git("rev-parse", "HEAD")

    def commit(self, by, path="", text="", date=""):
        number = next(self.numbers)
        file = self.path / (path or f"api/{number}")
        file.parent.mkdir(exist_ok=True)
        file.write_text(text or f"{number}\n")
        self.git("add", file)
        self.git("commit", "-m", f"Change {number}", by=by, date=date)
        return self.head

    def run(self, *args, **environment):
        settings = {"URL": self.url, "PROJECT": "payments", "TOKEN": self.token}
        environment |= {f"GATEHOUSE_{name}": value for name, value in settings.items()}
        result = subprocess.run(
            [sys.executable, "-I", self.client, *args], cwd=self.path, capture_output=True, text=True,
            env={"PATH": "/usr/local/bin:/usr/bin:/bin", **environment}, check=False, timeout=100,
        )  # fmt: skip
        assert result.returncode == 0, result.stderr
        self.output = result.stdout + result.stderr

    def build(self, *options, at="", name="api", label="", digest="", **environment):
        label = label or f"build-{next(self.numbers)}"
        image = f"registry.example.com/{name}@{digest or factories.digest(label)}"
        if at:
            self.git("switch", "--detach", at)
        self.run("register", image, "--version", label, *options, **environment)
        if at:
            self.git("switch", "main")
        return ArtifactVersion.objects.get(artifact__name=name, version=label)

    def compare(self, deployed, version):
        environment_id = self.scenario.production.pk
        present = DeployedVersion(
            environment_id=environment_id, version=deployed, release="", number=0, since=None
        )
        [step] = build_version_changes([version], [present] if deployed else [])
        history = find_change_history(environment_id, [step])
        shown = get_commits_between([(version, deployed and deployed.pk)], environment_id)
        return Change(step, history, shown)


@dataclass
class Change:
    step: object
    history: object
    shown: object

    @property
    def commits(self):
        return {commit.id for commit in self.shown.new}

    @property
    def authors(self):
        """Name → commits. None stands for an unknown author."""
        authors = {}
        for credit in self.history.credits:
            name = credit.author
            if isinstance(name, dict):
                name = name.get("login") or name["email"].partition("@")[0]
            authors.setdefault(name, set()).update(credit.commits)
        return authors


@pytest.fixture
def repository(server, tmp_path):
    return Repository(tmp_path / "checkout", server.url)
