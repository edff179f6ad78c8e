"""The executor for GitOps targets."""

from collections.abc import Mapping, Sequence
from datetime import timedelta
from typing import Any, Final
from urllib.parse import urlsplit

from catalog.models import ArtifactKind, ArtifactVersion
from deployments.delivery.references import select_models
from deployments.errors import InvalidTarget
from deployments.executors import watching
from deployments.executors.approved_rendering import RENDER_FIELDS
from deployments.executors.destinations import Destination, get_namespace_destinations
from deployments.executors.gitops import deploy, revert
from deployments.executors.gitops.change import open_change
from deployments.executors.gitops.config import FIELDS, Config
from deployments.executors.gitops.formats import check_format, open_layout
from deployments.executors.gitops.git import open_clone
from deployments.executors.gitops.helm_values import HelmLayout
from deployments.executors.gitops.identity import (
    find_branch_neighbors,
    get_branch_destinations,
    get_reconciler_destinations,
)
from deployments.executors.gitops.images import get_images
from deployments.executors.gitops.merging import get_merger
from deployments.executors.gitops.namespaces import check_new_namespaces
from deployments.executors.gitops.overrides.probe import probe_overrides
from deployments.executors.gitops.shared_files import BranchScan, record_usage
from deployments.executors.gitops.sources import Sources, describe_reconciler
from deployments.executors.gitops.sync import check_reconciler, describe_problem, read_sync_state
from deployments.executors.gitops.validation import KIND, check_config
from deployments.executors.indirect_fields import INDIRECT_FIELDS
from deployments.executors.model_values import MODEL_VALUES_FIELD
from deployments.executors.ownership import append_warnings
from deployments.executors.port import (
    Document,
    Done,
    Executor,
    PermanentError,
    PlannedStep,
    Tested,
)
from deployments.executors.work import Work
from deployments.models import DeploymentStep, StepState, StepType, Target
from deployments.rendering import RenderError, Rendering
from deployments.rendering.chart_values import merge_values
from releases.models import ChangeRequest

MERGE_TIMEOUT: Final = timedelta(hours=24)
"""How long a pull request may stay open. The target's timeout starts when it is merged."""


class GitOpsExecutor(Executor):
    """Commits the release's digests, waits for the reconciler and compares what runs."""

    kind = KIND
    title = "GitOps"
    help = "commits to a repository that Argo CD or Flux applies"
    adverb = "through Git"
    position = 14
    fields = (*FIELDS, MODEL_VALUES_FIELD, *watching.WATCH_FIELDS, *RENDER_FIELDS, *INDIRECT_FIELDS)
    longest_seconds = 24 * 3600
    usual_seconds = 1800  # a reconciler polls the repository only every few minutes
    restores_itself = True
    has_dry_run = True
    is_testable = True
    renders = True

    def check(self, target: Target) -> None:
        """Require an allowed repository, and a path that no other environment deploys from."""
        check_config(Config.of(target))
        watching.check_watch(target)
        if MODEL_VALUES_FIELD.of(target) and not self.takes_values(target):
            raise InvalidTarget.for_field(
                MODEL_VALUES_FIELD.name,
                "Only the Helm values format has values. Bind the model to a container's variable.",
            )

    def destinations(self, target: Target) -> list[Destination]:
        """Return the files on the branch, the watched namespace and the reconciler's namespace."""
        return [
            *get_branch_destinations(target),
            *get_namespace_destinations(target),
            *get_reconciler_destinations(target),
        ]

    def in_words(self, target: Target) -> str:
        return _describe(self.signed(target))

    def signed(self, target: Target) -> Document:
        """Return every field that is set."""
        values = {
            field.name: field.of(target) for field in (*FIELDS, MODEL_VALUES_FIELD, *RENDER_FIELDS)
        }
        values["branch"] = Config.of(target).branch
        if cluster := target.reconciler_cluster:
            values |= {"reconciler_cluster": cluster.name, "reconciler_server": cluster.server}
        chosen = {name: value for name, value in values.items() if value}
        return chosen | watching.watch_statement(target)

    def signed_in_words(self, signed: Mapping[str, Any]) -> str:
        return f"{_describe(signed)}, revision {signed['revision']}"

    def obstacles(self, versions: Sequence[ArtifactVersion], target: Target) -> list[str]:
        """Report artifacts that cannot be written to a repository."""
        try:
            if get_images(versions) or select_models(versions):
                return []
        except PermanentError as error:
            return [error.sentence]
        return ["The release has no image or model to write to the repository. Add one."]

    def find_written(self, versions: Sequence[ArtifactVersion], target: Target) -> set[str]:
        """Return the images, and the models that are bound to a value or a variable."""
        variables = [] if self.takes_values(target) else target.get_model_bindings()
        return {binding.artifact_name for binding in variables} | {
            version.artifact.name
            for version in versions
            if version.artifact.kind == ArtifactKind.IMAGE
            or MODEL_VALUES_FIELD.find(target, version.artifact)
        }

    def allowed(self, target: Target) -> timedelta:
        return MERGE_TIMEOUT if Config.of(target).forge else super().allowed(target)

    def endpoint(self, target: Target) -> str:
        return urlsplit(Config.of(target).url).netloc or super().endpoint(target)

    def takes_values(self, target: Target) -> bool:
        return Config.of(target).format == "helm"

    def test(self, target: Target, *, prepare: bool = False) -> Tested:
        """Render the branch, and read from the provider's API and the reconciler."""
        config = Config.of(target)
        with open_clone(config.get_remote()) as clone:
            commit = clone.fetch(config.branch)
            scan = BranchScan(clone.heartbeat)
            scan.add_commit(config, clone, commit)
            record_usage(target, scan.read(target), find_branch_neighbors(target))
            try:
                layout = open_layout(clone.read_tree(commit), Sources(config))
                manifests = layout.objects
                check_format(layout)
                warnings = probe_overrides(layout)
                values = (
                    merge_values(layout.read_defaults(), layout.read_values())
                    if isinstance(layout, HelmLayout)
                    else {}
                )
            except RenderError as error:
                raise PermanentError(error.sentence) from error
        _check_forge(config)
        if config.merges:
            get_merger(config).test()
        if config.reconciler and (problem := describe_problem(config, read_sync_state(config))):
            raise PermanentError(problem)
        count = f"{len(manifests)} object{'' if len(manifests) == 1 else 's'}"
        return Tested(
            append_warnings(
                f"Commit {commit[:12]} of branch {config.branch} renders {count}.", warnings
            ),
            manifests=manifests,
            values=values,
        )

    def render(self, change_request: ChangeRequest, target: Target) -> Rendering:
        """Render the branch's latest commit without and with the request's edits."""
        with open_change(change_request, Config.of(target)) as change:
            tip = change.clone.fetch(change.config.branch)
            change.check_shared_files(tip)
            rendering = change.render(tip)
        check_new_namespaces(rendering, target)
        return rendering

    def dry_run(self, change_request: ChangeRequest, target: Target) -> str:
        """Check the connections that ``render`` does not use."""
        config = Config.of(target)
        _check_forge(config)
        problem = check_reconciler(config, change_request)
        action = "open a pull request for" if config.forge else "push a commit to"
        if config.merges:
            action = "open and merge a pull request for"
        return f"The deployment will {action} branch {config.branch}. {problem}".strip()

    def read_import_source(self, target: Target) -> watching.ImportSource:
        """Return the last commit that changed the path, which unrelated commits do not affect."""
        config = Config.of(target)
        with open_clone(config.get_remote()) as clone:
            commit = clone.find_last_change(clone.fetch(config.branch, history=True), config.path)
        if not commit:
            raise PermanentError(
                f"Branch {config.branch} has no {config.path}. Check the target's path."
            )
        return watching.ImportSource(
            summary=f"{config.path} at commit {commit[:12]} of {config.url}.",
            facts={"commit": commit},
        )

    def steps(self, change_request: ChangeRequest, target: Target) -> list[PlannedStep]:
        """Return the steps: compare, commit, wait for the reconciler, and verify."""
        config = Config.of(target)
        action = "Merge a pull request into" if config.forge else "Push a commit to"
        steps = [
            PlannedStep(StepType.PLAN, "Compare the manifests with the approved diff"),
            PlannedStep(StepType.APPLY, f"{action} {config.branch}"[:200], config.branch[:63]),
        ]
        if config.reconciler:
            title = f"Wait for {describe_reconciler(config)}"[:200]
            steps.append(PlannedStep(StepType.ROLL_OUT, title))
        return steps + watching.verification_steps(target)

    def advance(self, work: Work) -> Done:
        """Run the remaining steps."""
        if any(step.is_open and step.verb != StepType.VERIFY for step in work.steps):
            try:
                with open_change(work.change_request, Config.of(work.target), work) as change:
                    deploy.run_steps(work, change)
            except RenderError as error:
                raise PermanentError(error.sentence) from error
        verified = watching.verify_live_state(
            work, optional=work.step(StepType.PLAN).record["job_digests"], may_remove_workloads=True
        )
        unverified = "No cluster is watched, so the live state was not verified"
        return Done(f"{work.step(StepType.APPLY).sentence} {verified or unverified}")

    def describe_stop_limits(self, steps: Sequence[DeploymentStep], target: Target) -> list[str]:
        if not any("pull" in step.record for step in steps):
            return []
        if Config.of(target).merges:
            return [
                (
                    "If the pull request was merged, its revert is a pull request too. It waits for "
                    "the branch's required checks and reviews."
                )
            ]
        return [
            (
                "If the pull request was merged, its revert is a pull request too. Someone with write "
                "access to the repository may have to merge it."
            )
        ]

    def put_back(self, work: Work) -> list[str]:
        """Close the pull request, or revert the commit."""
        for step in work.open(StepType.ROLL_BACK):
            work.begin(step)
            try:
                with open_change(work.change_request, Config.of(work.target), work) as change:
                    revert.revert(work, step, change)
            except (PermanentError, RenderError) as error:
                work.failed(step, error.sentence)
        return [
            step.sentence if step.state == StepState.FAILED else "Nothing was changed."
            for step in work.steps
            if step.verb == StepType.ROLL_BACK
            and (step.state == StepState.FAILED or not step.record["undo"])
        ]


def _check_forge(config: Config) -> None:
    if config.forge:
        config.get_forge().find(config.branch)


def _describe(signed: Mapping[str, Any]) -> str:
    method = "a pull request for" if "pull_requests" in signed else "a commit to"
    if "merge_pull_requests" in signed:
        method = "a pull request that Gatehouse merges, for"
    reconciler = ""
    if "reconciler_cluster" in signed:
        reconciler = f", applied from cluster {signed['reconciler_cluster']}"
    return (
        f"{method} {signed['manifest_path']} on branch {signed['branch']} of "
        f"{signed['repository_url']}{reconciler}{watching.describe_watch(signed)}"
    )


EXECUTOR: Final = GitOpsExecutor()
