"""What a project's pipeline has to do, derived from its current configuration."""

from collections.abc import Sequence
from functools import cached_property
from typing import Final

from django.conf import settings

from catalog.models import ApiToken, ArtifactKind, Environment, Project
from catalog.models.service_account import DEPLOYMENT_JOB_SCOPES
from releases.policy.baselines.effective import get_effective_policies
from releases.policy.document.descriptions import get_required_reports
from releases.states import PIPELINE_EXECUTOR

DEFAULT_BUILD_OUTPUT: Final = "image.json"
DEPLOY_TOKEN_NAME: Final = "Deployment job"  # noqa: S105 -- a name


class PipelinePlan:
    """The build and the environments, in promotion order.

    Attributes:
        reports: the titles of the reports that any environment requires.
        branch: the branch whose commits are released; empty to release tags.
        build_store: where built files are kept; empty for images, or if the project has not said.
        model: the name of the model that the pipeline registers, if any.
    """

    model_folder = "gatehouse-model"
    """Where the build command puts the model's files, URI and metrics."""

    def __init__(self, project: Project) -> None:
        self.project = project
        self.environments = list(
            project.environments.in_use().select_related("target").order_by("position")
        )
        self.branch: str = project.pipeline_settings.get("branch", "")
        self._output = project.pipeline_settings.get("build_output") or DEFAULT_BUILD_OUTPUT
        self.model: str = project.pipeline_settings.get("model", "")
        self._builds_code = not project.pipeline_settings.get("is_model_only")
        self.builds_image = self._builds_code and self._output.endswith(".json")
        self.builds_file = self._builds_code and not self.builds_image
        self.build_store: str = (
            project.pipeline_settings.get("build_store", "") if self.builds_file else ""
        )
        images = project.artifacts.filter(kind=ArtifactKind.IMAGE).order_by("name")
        images = images.exclude(name__in=list_other_images(project))
        self.images = list(images.values_list("name", flat=True)) if self.builds_image else []
        kinds = [ArtifactKind.IMAGE] if self.builds_image else []
        if self.builds_file:
            kinds = [ArtifactKind.FILE, ArtifactKind.PACKAGE]
        policies = [
            row.policy for row in get_effective_policies(self.environments).values() if row.policy
        ]
        self.reports = sorted(
            {
                title
                for policy in policies
                for kind in kinds
                for title in get_required_reports(policy, kind)
            }
        )

    @property
    def variables(self) -> dict[str, str]:
        """The environment variables of all jobs."""
        since = self.project.pipeline_settings.get("running_version")
        return {
            "GATEHOUSE_URL": str(settings.PUBLIC_URL).rstrip("/"),
            "GATEHOUSE_PROJECT": self.project.slug,
            **({"GATEHOUSE_SINCE": since} if since else {}),
        }

    @property
    def name(self) -> str:
        """Starts the names of jobs that share a file with those of the team and other projects."""
        return f"gatehouse-{self.project.slug}"

    @property
    def shell_build_store(self) -> str:
        """The build store, for use within double quotes."""
        return self.build_store.replace("~/", "$HOME/", 1).removesuffix("/")

    @property
    def outputs(self) -> list[str]:
        """The files that the build command writes, one for each image or other file."""
        if not self._builds_code:
            return []
        return [f"{name}.json" for name in self.images] if len(self.images) > 1 else [self._output]

    @property
    def has_other_content(self) -> bool:
        """Whether the project has a chart or images that the pipeline does not build."""
        charts = self.project.artifacts.filter(kind=ArtifactKind.CHART)
        return bool(list_other_images(self.project)) or charts.exists()

    @property
    def runs_deploy_command(self) -> bool:
        return any(map(is_pipeline_target, self.environments))

    @cached_property
    def has_deploy_token(self) -> bool:
        """Whether the project has a token that can only deploy."""
        tokens = ApiToken.objects.usable().filter(user__service_account__project=self.project)
        return tokens.filter(name=DEPLOY_TOKEN_NAME, scopes=list(DEPLOYMENT_JOB_SCOPES)).exists()

    @property
    def fails_open(self) -> bool:
        """Whether the team should set GATEHOUSE_FAIL_OPEN, which an enforced environment refuses."""
        return self.runs_deploy_command and all(row.report_only for row in self.environments)

    @property
    def is_triggered(self) -> bool:
        """Whether Gatehouse starts every deployment, so that no job has to wait for one."""
        deployed = filter(is_pipeline_target, self.environments)
        return self.runs_deploy_command and all("trigger" in row.target.options for row in deployed)


def list_other_images(project: Project) -> Sequence[str]:
    """Return the names of the project's images that its pipeline does not build."""
    names: Sequence[str] = project.pipeline_settings.get("other_images", ())
    return names


def is_pipeline_target(environment: Environment) -> bool:
    target = getattr(environment, "target", None)
    return target is not None and target.executor == PIPELINE_EXECUTOR
