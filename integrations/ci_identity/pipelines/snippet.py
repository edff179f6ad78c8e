"""The pipeline that pages offer for copying."""

from collections.abc import Mapping, Sequence
from posixpath import basename
from typing import NamedTuple

from catalog.models import ApiToken, Project
from common.triggers.kinds import TriggerKind
from integrations.ci_identity.models import Trust
from integrations.ci_identity.pipelines.plan import PipelinePlan, is_pipeline_target
from integrations.ci_identity.pipelines.systems import CI_SYSTEMS
from integrations.ci_identity.pipelines.systems.base import CiSystem


class Snippet(NamedTuple):
    """The context of ``integrations/pipeline_snippet.html``."""

    system: CiSystem
    plan: PipelinePlan
    uses_oidc: bool

    @property
    def has_token(self) -> bool:
        return (
            ApiToken.objects.usable()
            .filter(user__service_account__project=self.plan.project)
            .exists()
        )

    @property
    def is_project_system(self) -> bool:
        return self.system is CI_SYSTEMS.get(self.plan.project.pipeline_settings.get("system", ""))

    @property
    def file_name(self) -> str:
        chosen = self.plan.project.pipeline_settings.get("file") if self.is_project_system else ""
        return chosen or self.system.file_name

    @property
    def other_workflow(self) -> str:
        """The file name of the workflow that a GitHub trigger starts, if it is not this one."""
        if self.system is not CI_SYSTEMS["github"]:
            return ""
        for environment in filter(is_pipeline_target, self.plan.environments):
            trigger = environment.target.options.get("trigger", {})
            name: str = basename(trigger.get("address", "").rstrip("/"))
            is_file = trigger.get("kind") == TriggerKind.GITHUB and not name.isdecimal()
            if is_file and name != basename(self.file_name):
                return name
        return ""

    @property
    def other_files(self) -> Mapping[str, str]:
        """The further files to copy, by name."""
        return self.system.deployment_files if self.plan.runs_deploy_command else {}

    @property
    def updates(self) -> Sequence[str]:
        """What to change in the project's pipeline. Versions after 0.6.0 always store its file."""
        if self.is_project_system and "file" not in self.plan.project.pipeline_settings:
            return self.system.updates
        return ()

    @property
    def text(self) -> str:
        return self.system.render(self.plan, uses_oidc=self.uses_oidc)


def build_snippet(project: Project, kind: str = "") -> Snippet:
    """Return the pipeline for a CI system, by default the project's. It uses OIDC if a trust allows that."""
    trusts = Trust.objects.filter(
        account__project=project, account__user__is_active=True, ended_at=None
    )
    trusted = list(trusts.values_list("kind", flat=True))
    preferred = (kind, project.pipeline_settings.get("system"), *trusted, "github")
    kind = next(name for name in preferred if name in CI_SYSTEMS)
    return Snippet(CI_SYSTEMS[kind], PipelinePlan(project), uses_oidc=kind in trusted)
