"""``gatehouse rollback`` on a pipeline target, whose script copies files to a directory."""

import pytest

from catalog.actions.create_environment import create_environment
from deployments.actions.set_target import TargetSpec, set_target
from deployments.manual_fixes.actions.record_manual_fix import record_manual_fix
from tests import factories
from tests.integrations.cli.project import Project, get_state
from tests.integrations.cli.test_client import checkout, git, run
from tests.integrations.cli.test_deploy import approve_newest

__all__ = ["checkout", "run"]

pytestmark = pytest.mark.slow

SCRIPT = """\
set -e
cp dist/orders.tar.gz ../server/
grep -qv invalid settings.ini
cp settings.ini ../server/
echo "$GATEHOUSE_VERSION" > ../version
"""


class Pipeline:
    """Builds and deploys commits. The package depends only on the application's source."""

    def __init__(self, project, world):
        self.project, self.world = project, world
        self.server = project.checkout.parent / "server"
        self.server.mkdir()

    def ship(self, version, *, source, settings, status=0):
        project = self.project
        for path, text in {
            "app.txt": source,
            "settings.ini": settings,
            "deploy.sh": SCRIPT,
        }.items():
            project.write(text, path)
            git(project.checkout, "add", path)
        project.commit(version)
        project.write(source)
        options = ("--artifact", "dist/orders.tar.gz", "--report", "report.xml")
        project.cli(version, "ship", "production", *options)
        return self.run_job(status)

    def roll_back(self, *options):
        result = self.project.run("rollback", "production", "--reason", "Errors.", *options)
        assert result.returncode == 0, result.stdout + result.stderr
        return self.run_job()

    def run_job(self, status=0):
        """Approve the newest request, and deploy it from the commit that Gatehouse names."""
        project, request = self.project, approve_newest()
        job = self.world.ci.get(f"/api/v1/change-requests/{request.number}/pipeline-run/").json()
        project.write(git(project.checkout, "show", f"{job['commit']}:app.txt"))
        options = ("--request", request.label, "--timeout", "0", "--verify", "dist/*")
        project.cli(
            job["commit"], "deploy", "production", *options, "--", "sh", "deploy.sh", status=status
        )
        return request

    def read_server(self):
        return [path.read_text().strip() for path in sorted(self.server.iterdir())]


@pytest.fixture
def pipeline(run, checkout, world):
    production = world.project.environments.get(name="production")
    set_target(production, TargetSpec(executor="pipeline"), by=factories.admin())
    world.policy("production", environment="production")
    pipeline = Pipeline(Project(run, checkout, production), world)
    pipeline.ship("1.0", source="first", settings="workers=1")
    return pipeline


def test_rollback_after_a_script_stopped_halfway(pipeline):
    good = pipeline.ship("1.1", source="second", settings="workers=2")
    pipeline.ship("1.2", source="third", settings="invalid", status=1)
    assert pipeline.read_server() == ["third", "workers=2"]

    pipeline.roll_back()

    assert pipeline.read_server() == ["second", "workers=2"]
    assert get_state(good) == "deployed"


def test_rollback_of_a_commit_that_changed_only_settings(pipeline):
    good = pipeline.ship("1.1", source="second", settings="workers=2")
    bad = pipeline.ship("1.1.1", source="second", settings="workers=0")
    assert pipeline.read_server() == ["second", "workers=0"]

    pipeline.roll_back()

    assert pipeline.read_server() == ["second", "workers=2"]
    assert (get_state(good), get_state(bad)) == ("deployed", "rolled_back")


def test_rollback_says_how_to_undo_only_a_manual_fix(pipeline):
    last = pipeline.ship("1.1", source="second", settings="workers=2")
    record_manual_fix(last.environment, reason="Edited a file.", by=factories.admin())

    result = pipeline.project.run("rollback", "production", "--reason", "Errors.")
    assert f"To undo only the fix, use --to {last.label}." in result.stderr

    pipeline.roll_back("--to", last.label)
    assert pipeline.read_server() == ["second", "workers=2"]


def test_rollback_names_crossed_migrations(pipeline):
    (pipeline.project.checkout / "migrations").mkdir()
    pipeline.project.write("DROP TABLE orders;", "migrations/0002.sql")
    git(pipeline.project.checkout, "add", "migrations")
    pipeline.ship("1.1", source="second", settings="workers=2")

    result = pipeline.project.run("rollback", "production", "--reason", "Errors.")

    assert "It crosses migrations: migrations/0002.sql." in result.stderr


def test_rollback_job_gets_the_restored_version(pipeline):
    pipeline.ship("1.1", source="second", settings="workers=2")
    pipeline.roll_back()
    assert (pipeline.server.parent / "version").read_text() == "1.0\n"


def test_rollback_names_other_regions_with_the_same_content(pipeline, world):
    pipeline.ship("1.1", source="second", settings="workers=2")
    for name in ("us", "asia"):
        region = create_environment(
            world.project, name=name, tier="production", by=factories.admin()
        )
        set_target(region, TargetSpec(executor="pipeline"), by=factories.admin())
        world.policy(name, environment=name)
    pipeline.project.cli("1.1", "request", "us")
    approve_newest()
    pipeline.project.cli("1.1", "deploy", "us", "--timeout", "0", "--", "true")

    result = pipeline.project.run("rollback", "production", "--reason", "Errors.")

    assert "us has the same content. To roll it back too" in result.stderr
    assert "asia" not in result.stderr


def test_rollback_to_a_chosen_version_and_back(pipeline):
    pipeline.ship("1.1", source="second", settings="workers=2")
    pipeline.ship("1.2", source="third", settings="workers=3")

    request = pipeline.roll_back("--to", "1.0")
    assert pipeline.read_server() == ["first", "workers=1"]
    rerun = pipeline.project.cli(
        "1.2", "rollback", "production", "--reason", "Errors.", "--to", "1.0"
    )
    assert request.label in rerun

    pipeline.roll_back("--to", "1.2")
    assert pipeline.read_server() == ["third", "workers=3"]


def test_redeploy_after_a_failure_is_a_rollback(pipeline):
    pipeline.ship("1.1", source="second", settings="invalid", status=1)

    pipeline.project.cli("1.0", "request", "production", "--redeploy")

    assert pipeline.run_job().kind == "rollback"
    assert pipeline.read_server() == ["first", "workers=1"]
