"""Beside a team's own jobs, each event runs exactly the intended jobs."""

from contextlib import closing
from pathlib import Path

import pytest
import yaml

from deployments.actions.set_target import TargetSpec, set_target
from integrations.ci_identity.pipelines.snippet import build_snippet
from tests import factories
from tests.integrations.cli.test_client import git
from tests.runners import existing_jobs
from tests.runners.providers import Act, GitLabCiLocal
from tests.runners.service import Service, check

pytestmark = pytest.mark.timeout(1200)

RELEASED = Path(__file__).parent / "6e406d10"


@pytest.mark.parametrize(
    ("provider_class", "teams", "prefix", "file_name"),
    [
        (Act, existing_jobs.GITHUB, "Gatehouse orders/", "gatehouse.yml"),
        (GitLabCiLocal, existing_jobs.GITLAB, "gatehouse-orders-", ""),
    ],
    ids=["github", "gitlab"],
)
def test_push_schedule_and_trigger(reader, provider_class, teams, prefix, file_name):
    with closing(Service(reader, provider_class)) as service:
        service.set_up(trigger=True, file_name=file_name)
        provider, versions = service.provider, []
        for team in teams:
            versions.append(f"1.{len(versions)}.0")
            service.repository.commit("alice", "Add our own jobs", team.files)
            release = service.push(versions[-1])
            assert provider.list_jobs(release) == {*team.on_tag, f"{prefix}build"}
            check(release)
            service.approve(versions[-1])

            assert provider.list_jobs(provider.push("refs/heads/main")) == team.on_main
            assert provider.list_jobs(provider.run_schedule()) == team.on_schedule
            for name in team.files:
                (service.repository.path / name).unlink()
        service.repository.commit("alice", "Add our own jobs", teams[0].files)
        scheduled_tag = provider.run_schedule(f"refs/tags/{versions[-1]}")
        assert f"{prefix}build" not in provider.list_jobs(scheduled_tag)

        service.roll_back()
        service.find(versions[-2], "deployed")
        assert service.list_deployed() == [*versions, versions[-2]]
        for _, run in provider.dispatched:
            assert provider.list_jobs(run) == {f"{prefix}run-request"}
        service.check_records()
        rolled_back, _ = provider.dispatched[-2]
        rerun = provider.run_manually(request=rolled_back, environment="production")
        assert f"{rolled_back} is rolled back" in check(rerun, passes=False)
        if provider_class is GitLabCiLocal:
            check_auto_cancel(service)


def check_auto_cancel(service):
    """gitlab-ci-local cancels nothing, but saves the configuration that it has merged."""
    paths = service.repository.path.parent.glob("runs/*/orders/.gitlab-ci-local/expanded-*.yml")
    protected = 0
    for configuration in map(yaml.safe_load, map(Path.read_text, paths)):
        job = configuration["gatehouse-orders-run-request"]
        auto_cancel = configuration.get("workflow", {}).get("auto_cancel")
        is_deployment = bool(job["variables"]["GATEHOUSE_REQUEST"])
        assert auto_cancel == ({"on_new_commit": "none"} if is_deployment else None)
        assert job["interruptible"] is False
        protected += is_deployment
    assert protected >= len(service.provider.dispatched)


@pytest.mark.parametrize(
    ("provider_class", "kind", "build"),
    [
        (Act, "github", "Gatehouse orders/build"),
        (GitLabCiLocal, "gitlab", "gatehouse-orders-build"),
    ],
)
def test_only_a_push_builds_the_release_branch(db, tmp_path, provider_class, kind, build):
    """Gatehouse does not run, so the job fails once it has started."""
    project = factories.project("orders")
    project.pipeline_settings = {"branch": "main"}
    text = build_snippet(project, kind).text.replace(
        "on:\n", "on:\n  schedule: [{cron: '0 0 * * *'}]\n", kind == "github"
    )
    source = create_repository(tmp_path, provider_class.file_name, text)
    git(source, "branch", "feature")
    with closing(provider_class(source, "unused")) as provider:
        assert provider.list_jobs(provider.push("refs/heads/main")) == {build}
        for run in (provider.push("refs/heads/feature"), provider.run_schedule()):
            check(run)
            assert provider.list_jobs(run) == set()


def test_two_projects_share_a_gitlab_pipeline(db, tmp_path):
    texts = []
    for slug in ("orders", "billing"):
        environment = factories.project(slug).environments.first()
        set_target(environment, TargetSpec(executor="pipeline"), by=factories.admin())
        texts.append(build_snippet(environment.project, "gitlab").text)
    text = texts[0] + texts[1][texts[1].index("\n.gatehouse-billing:") :]
    source = create_repository(tmp_path, GitLabCiLocal.file_name, text)
    git(source, "tag", "1.0.0")
    with closing(GitLabCiLocal(source, "unused")) as provider:
        builds = provider.list_jobs(provider.push("refs/tags/1.0.0"))
        assert builds == {"gatehouse-orders-build", "gatehouse-billing-build"}
        for slug in ("orders", "billing"):
            run = provider.run_manually(request="CR-1", environment="qa", request_project=slug)
            assert provider.list_jobs(run) == {f"gatehouse-{slug}-run-request"}


def create_repository(tmp_path, file_name, text):
    source = tmp_path / "source"
    (source / file_name).parent.mkdir(parents=True)
    (source / file_name).write_text(text)
    git(source, "init", "--quiet", "--initial-branch=main")
    git(source, "add", ".")
    git(source, "commit", "--quiet", "-m", "First")
    return source


@pytest.mark.parametrize("provider_class", [Act, GitLabCiLocal])
def test_pipeline_of_the_last_release_keeps_working(reader, provider_class):
    with closing(Service(reader, provider_class)) as service:
        service.set_up(trigger=True)
        provider = service.provider
        text = (RELEASED / Path(provider.file_name).name.lstrip(".")).read_text()
        text = text.replace("https://gatehouse.example.com", service.url)
        text = text.replace("/srv/builds", str(reader.directory / "builds"))
        service.repository.commit("alice", "Use the old pipeline", {provider.file_name: text})
        provider.variables["NAMES_NO_ENVIRONMENT"] = "1"

        service.release("1.0.0", "1.1.0")
        service.roll_back()
        service.find("1.0.0", "deployed")
        assert service.list_deployed() == ["1.0.0", "1.1.0", "1.0.0"]
        service.check_records()
