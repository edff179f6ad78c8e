"""What the environment's deployment target says about a change request."""

from collections.abc import Mapping, Sequence
from typing import Any

from catalog.models import ArtifactVersion
from releases.contents.deploy_commit import is_new_deploy_commit, select_builds
from releases.contents.diffs import load_diff
from releases.contents.further_commits import FurtherCommits
from releases.contents.included_versions import NON_CUMULATIVE_KINDS
from releases.contents.locations import VersionPair, find_relocated_labels
from releases.contents.skipped_artifacts import find_skipped_artifacts
from releases.context.dry_run import DryRun, get_target_dry_run, needs_diff
from releases.context.fact import FactGroup, fact
from releases.context.loaders.requests_ahead import find_request_ahead
from releases.context.loaders.script_commits import find_script_commits
from releases.history.additions import Addition, select_additions
from releases.hooks import STATEMENT_TARGET, TARGET_NOT_APPLIED, TARGET_OBSTACLES
from releases.state_history.reader import find_last_success
from releases.states import PIPELINE_EXECUTOR


class TargetFacts(FactGroup):
    """``ChangeContext.target``."""

    @fact
    def description(self) -> dict[str, Any]:
        """The target's part of the approval statement."""
        return STATEMENT_TARGET.load()(self._change.environment)

    @fact
    def _check(self) -> tuple[Sequence[str], bool]:
        if self._change.change_request.imported:
            return (), True  # nothing is applied; the dry run compares the live state
        return TARGET_OBSTACLES.load()(self._change.versions, self._change.environment)

    @property
    def obstacles(self) -> Sequence[str]:
        """Why the executor cannot deploy the versions."""
        return self._check[0]

    @fact
    def dry_run(self) -> DryRun | None:
        """The dry run, possibly pending; None if it is unsupported or not needed."""
        request = self._change.change_request
        return get_target_dry_run(request, self.description) if self._check[1] else None

    @fact
    def gate_diff(self) -> Mapping[str, Any] | None:
        """The rendered diff, empty while there is none yet; None if the target renders nothing."""
        if not needs_diff(self._change.change_request, self.description):
            return None
        return self.dry_run.diff if self.dry_run else {}

    @fact
    def changed_value_keys(self) -> list[str]:
        diff = load_diff(self._change.change_request)
        return diff["changed_values"] if diff else []

    @fact
    def not_applied(self) -> Mapping[int, str]:
        """Artifact ID → why the target will not apply it."""
        change = self._change
        delivery = change.change_request.delivery
        return TARGET_NOT_APPLIED.load()(change.versions, change.environment, delivery)

    @fact
    def skipped_artifacts(self) -> set[int]:
        """Those of them on which the last dry run and the target's settings agree."""
        return find_skipped_artifacts(self._change.change_request, self._change.versions)

    @fact
    def needed_additions(self) -> list[Addition]:
        """The deployed chart and images that the release's own versions need."""
        change = self._change
        own = [
            row.artifact_version for row in change.items if row.source_id == change.release.base_id
        ]
        return select_additions(
            own, self.description, lambda: change.past.deployments, has_values=True
        )

    @fact
    def request_ahead(self) -> int | None:
        """The number of a request that will make this one's additions outdated."""
        return find_request_ahead(self._change)

    @fact
    def relocated_labels(self) -> list[VersionPair]:
        """The versions, each with the labels of its digest that may deploy other content."""
        change = self._change
        return find_relocated_labels(change.environment.pk, [step.to for step in change.steps])

    @fact
    def runs_new_commit(self) -> bool:
        """Whether the deployment job would run scripts that only the request names."""
        request = self._change.change_request
        if not request.commit:
            return False
        restoration = self._change.past.restoration if request.restores_id else None
        if restoration is None:
            return is_new_deploy_commit(request)
        state = restoration.state
        changes = [state.after, *(state.sources[pk] for pk in restoration.artifact_ids)]
        built = {version.commit for version in self._change.versions}
        return request.commit not in built | {change.commit for change in changes}

    @fact
    def script_commit(self) -> str:
        """The commit that a deployment job runs from, unless the history of an item covers it."""
        change, request = self._change, self._change.change_request
        if self.runs_new_commit:
            return request.commit
        has_job = request.commit or self.description.get("executor") == PIPELINE_EXECUTOR
        if not has_job or request.imported or change.restored:
            return ""
        built = [row for row in change.versions if row.commit]
        code = {row.commit for row in built if row.artifact.kind not in NON_CUMULATIVE_KINDS}
        if all(row.commit in code for row in built):
            return ""
        commit = request.commit or next((row.commit for row in self._builds), "")
        is_model_commit = any(row.commit == commit for row in self._builds) and commit not in code
        return commit if is_model_commit else ""

    @fact
    def _builds(self) -> list[ArtifactVersion]:
        return select_builds(self._change.versions)

    @fact
    def deployed_commit(self) -> str:
        """The commit that the last successful deployment ran from."""
        request = self._change.change_request
        before = request.pk if request.deployed_at else None
        state = find_last_success(request.environment_id, before=before)
        return state.commit if state else ""

    @fact
    def scripts(self) -> FurtherCommits | None:
        """What ``script_commit`` adds to the deployed commit."""
        change, commit = self._change, self.script_commit
        if not commit or change.people.has_earlier_rules or commit == self.deployed_commit:
            return None
        build = next((row for row in self._builds if row.commit == commit), None)
        return find_script_commits(change.change_request, commit, build, self.deployed_commit)
