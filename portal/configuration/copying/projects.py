"""Create copies of a project in one transaction, through the steps that apply a file."""

import json
import re
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial
from typing import Any, Final
from uuid import UUID

from django.db import transaction

from catalog.actions.create_environment import create_environment
from catalog.actions.create_project import create_project
from catalog.actions.set_pipeline_settings import set_pipeline_settings
from catalog.actions.update_environment import update_environment
from catalog.errors import InvalidInput
from catalog.models import (
    ConfigChange,
    Project,
    Tier,
    User,
)
from catalog.protection.proposal_context import review_together
from common.db.nesting import call_nested
from deployments.lifecycle.setup_protection import find_awaiting_reviewer
from integrations.ci_identity.pipelines.plan import DEFAULT_BUILD_OUTPUT
from integrations.ci_identity.pipelines.snippet import build_snippet
from integrations.ci_identity.pipelines.tokens import PipelineTokens, issue_pipeline_tokens
from integrations.git_providers.actions.add_repository import add_repository
from portal.configuration.copying import ci_identity
from portal.configuration.copying.new_project import NewProject
from portal.configuration.copying.plan import CopyPlan, for_each_project
from portal.configuration.run import Run
from portal.configuration.schema import read_entries
from portal.configuration.source import Source
from portal.configuration.steps.projects import apply_projects
from releases.changes.lock_waiters import abort_for_waiters

_INTERRUPTED: Final = "Other work needed the same objects. No project was created. Try again."


@dataclass(frozen=True)
class CopiedProject:
    """A new project. Its tokens are empty if it has an OIDC trust."""

    project: Project
    account: str
    repository: str
    token: str
    deploy_token: str


@dataclass
class CopyResult:
    """``review`` is set if anything waits for a second person."""

    left_out: list[str]
    copies: list[CopiedProject] = field(default_factory=list)
    notes: set[str] = field(default_factory=set)
    review: UUID | None = None


def copy_project(plan: CopyPlan, *, report_only: bool = False, by: User) -> CopyResult:
    """Create all of the projects or none, with one review for what needs a second person.

    Raises:
        InvalidInput: a project cannot be created.
        Unavailable: other work needed one of the locks.
    """
    with (
        review_together() as review,
        transaction.atomic(),
        abort_for_waiters(_INTERRUPTED, queue="configuration") as check,
    ):
        copier = _Copier(plan, by, check, report_only=report_only)
        for_each_project(plan.projects, copier.create)
    copier.result.review = review if ConfigChange.objects.filter(review=review).exists() else None
    return copier.result


class _Copier:
    def __init__(
        self, plan: CopyPlan, user: User, check_waiters: Callable[[], None], *, report_only: bool
    ) -> None:
        self.user, self.check_waiters, self.report_only = user, check_waiters, report_only
        self.source, self.template, self.trusts = plan.source, plan.template, plan.trusts
        self.environments = plan.environments
        self.providers = plan.providers
        self.result = CopyResult(plan.template.left_out, notes=set(plan.warnings))

    def create(self, new: NewProject) -> None:
        with transaction.atomic():
            call_nested(partial(self._create, new))

    def _create(self, new: NewProject) -> None:
        """Members come first, so that an environment that a baseline protects has reviewers."""
        values = {"slug": new.slug, "name": new.name, "risk_tier": self.source.risk_tier}
        project = create_project(**values, by=self.user)
        members = [
            *self.template.members,
            *(row | {"user": new.account} for row in self.template.ci_roles),
        ]
        self._apply(
            slug=new.slug,
            service_accounts=[{"username": new.account, "description": "CI pipeline"}],
            members=[row for row in members if "environments" not in row],
        )
        for row in self.environments:
            create_environment(
                project, name=row.name, tier=row.tier, former_names=row.other_names, by=self.user
            )
        self._apply(slug=new.slug, environments=self.template.environments, members=members)
        self._copy_modes(project)
        pipeline = {
            "system": "",
            "build_output": DEFAULT_BUILD_OUTPUT,
            **self.source.pipeline_settings,
            "running_version": new.running_version,
        }
        pipeline["build_output"] = self._rename_output(pipeline["build_output"], new)
        files = [*self.source.pipeline_files, *build_snippet(self.source).system.included_files]
        project = set_pipeline_settings(project, **pipeline, files=files, by=self.user)
        self._add_repository(project, new.repository)
        account = project.service_accounts.get()
        claims = self.trusts[new.slug]
        ci_identity.copy_trusts(claims, account, by=self.user)
        tokens = PipelineTokens()
        if not claims:
            snippet = build_snippet(project)
            tokens = issue_pipeline_tokens(account, snippet, name="CI pipeline", by=self.user)
        self.result.copies.append(CopiedProject(project, new.account, new.repository, *tokens))

    def _rename_output(self, path: str, new: NewProject) -> str:
        """Replace the source's slug where it is a whole word, but not in a file extension."""
        if path == DEFAULT_BUILD_OUTPUT:
            return path
        slug = self.source.slug
        names = {slug.replace("-", "_"): new.slug.replace("-", "_"), slug: new.slug}
        pattern = rf"(?<![a-zA-Z\d.])(?:{'|'.join(map(re.escape, names))})(?![a-zA-Z\d])"
        return re.sub(pattern, lambda match: names[match[0]], path)

    def _apply(self, **entry: Any) -> None:
        source = Source()
        source.add_file("copy", json.dumps({"projects": [entry]}, ensure_ascii=False))
        root = read_entries(source)
        run = Run(
            source, root, self.user, prune=False, is_plan=False, check_waiters=self.check_waiters
        )
        apply_projects(run, root.get_children("projects"))
        run.propose()
        if source.errors:
            raise InvalidInput(source.errors[0].message)

    def _copy_modes(self, project: Project) -> None:
        originals = {row.name: row for row in self.environments}
        for environment in project.environments.all():
            original = originals[environment.name]
            if self.report_only or original.report_only:
                update_environment(environment, report_only=True, by=self.user)
                self.result.notes.add(
                    f"{environment.name} is report-only: it blocks nothing until you enforce it."
                )
            elif original.protected and not find_awaiting_reviewer([environment]):
                update_environment(environment, protected=True, by=self.user)
            elif (original.protected or original.protect_after_setup) and not environment.protected:
                project.environments.filter(pk=environment.pk).update(protect_after_setup=True)
                if original.protected or environment.tier == Tier.PRODUCTION:
                    self.result.notes.add(
                        f"{environment.name} is not protected yet. Protection needs a second "
                        "reviewer who has signed in."
                    )

    def _add_repository(self, project: Project, url: str) -> None:
        if forge := self.providers.get(url):
            add_repository(project, address=url, forge=forge, by=self.user)
            self.result.notes.add(
                "Repositories were added without a token, which private ones need to show pull requests."
            )
