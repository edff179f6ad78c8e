"""Get a commit onto the branch exactly once, by a push or by a pull request.

The step's record is written before each external change:

* ``attempts``: each commit that was about to be pushed, with its parent;
* ``pull``: the pull request's number, which survives a squash merge, unlike a commit or a trailer;
* ``statuses``: the last status of each head commit and GitLab pipeline; empty while it is being published;
* ``checked``: the head and base commits that were last compared with the approval;
* ``merges``: whether Gatehouse merges the pull request itself;
* ``outdated_COMMIT``: when that head commit was first seen behind its base, if that delays the merge.

Admission enforcement sets ``hold`` in it to the reason why the cluster would reject the change.
"""

from abc import ABC, abstractmethod
from contextlib import suppress
from datetime import timedelta
from functools import cached_property
from typing import Final, NoReturn

from django.utils import timezone

from deployments.executors.gitops.change import Change
from deployments.executors.gitops.forges import Forge, PullRequest, Status
from deployments.executors.gitops.git import PushRejected
from deployments.executors.gitops.identity import PULL_REQUEST_PREFIX
from deployments.executors.gitops.merging import get_merger
from deployments.executors.gitops.merging.base import MergeBlocked, Obstacle
from deployments.executors.port import PermanentError, TransientError
from deployments.executors.work import DeploymentBlocked, Work
from deployments.models import Deployment, DeploymentStep, StepState, StepType
from releases.models import ChangeKind, ChangeRequest

PUSH_ATTEMPTS: Final = 3
MIN_POLL_INTERVAL: Final = timedelta(seconds=2)
MAX_POLL_INTERVAL: Final = timedelta(seconds=15)
"""Also the longest time for which a pull request keeps its status after a freeze starts."""
_URGENT_KINDS: Final = (ChangeKind.ROLLBACK, ChangeKind.EMERGENCY)


def find_unmerged_step(deployment: Deployment) -> DeploymentStep | None:
    """Return the step that opened the deployment's pull request, until its merge is accepted."""
    steps = deployment.steps.filter(verb=StepType.APPLY, record__has_key="pull")
    return steps.exclude(state=StepState.DONE).first()


class Delivery(ABC):
    """One commit of a deployment: the change itself, or its revert."""

    def __init__(self, work: Work, step: DeploymentStep, change: Change, title: str) -> None:
        self.work, self.step, self.change, self.title = work, step, change, title
        self.clone, self.branch = change.clone, change.config.branch
        self.head_branch = f"{PULL_REQUEST_PREFIX}{change.request.label.lower()}-{step.pk}"

    @abstractmethod
    def edit(self, base: str) -> dict[str, bytes]:
        """Return the files to commit on top of ``base``."""

    def check_base(self, base: str) -> None:  # noqa: B027 -- optional hook
        """Raise an error if the commit must not be added to ``base``."""

    def get_blockers(self) -> str:
        """Return why the commit must not reach the branch now, or raise an error if it never may."""
        return ""

    def deliver(self) -> str:
        """Return the branch's commit that has the change, or suspend until there is one."""
        return self._deliver_pull_request() if self.change.config.forge else self._push()

    def cancel(self) -> str:
        """Close the pull request. Return the base of the change if it reached the branch regardless."""
        if not self._attempts:
            return ""
        if not self.change.config.forge:
            pushed = self._find_pushed(self.clone.fetch(self.branch, history=True))
            return self._attempts.get(pushed, "")
        pull = self._find_pull_request()
        if pull is not None and not pull.merged_as:
            if pull.is_open:
                self._close(pull)
            with suppress(PermanentError):  # it matters only if the pull request is reopened
                self._withdraw(pull, "failure", "The deployment has ended. Do not merge.")
            pull = self._forge.get(pull.number)
        if pull is not None and pull.merged_as and pull.base_branch == self.branch:
            return str(self.step.record["base"])
        self.clone.delete_branch(self.head_branch)
        return ""

    @property
    def _attempts(self) -> dict[str, str]:
        return dict(self.step.record.get("attempts", {}))

    def _check_shared_files(self, tip: str) -> None:
        self.change.check_shared_files(tip, is_revert=self.step.verb == StepType.ROLL_BACK)

    def _commit(self, base: str) -> str:
        """Create and remember the commit. Return an empty string if there is nothing to change."""
        self.check_base(base)
        if not (files := self.edit(base)):
            return ""
        self._check_shared_files(base)
        trailer = f"Gatehouse-Change-Request: {self.change.url}"
        message = f"{self.title}\n\n{trailer}\n"
        commit = self.clone.commit(base, files, message, self.change.config.committer_email)
        if blockers := self.get_blockers():
            raise DeploymentBlocked(
                f"The deployment is no longer allowed. {blockers} Submit a new change request."
            )
        self.work.remember(self.step, base=base, attempts=self._attempts | {commit: base})
        return commit

    # Pushing to the branch

    def _find_pushed(self, tip: str) -> str:
        return next((commit for commit in self._attempts if self.clone.contains(tip, commit)), "")

    def _push(self) -> str:
        for _ in range(PUSH_ATTEMPTS):
            tip = self.clone.fetch(self.branch, history=bool(self._attempts))
            if pushed := self._find_pushed(tip):
                return pushed
            if not (commit := self._commit(tip)):
                return tip
            try:
                self.clone.push(commit, self.branch)
            except PushRejected as rejected:
                if self.clone.get_tip(self.branch) == tip:
                    raise PermanentError(
                        f"The push to {self.branch} was rejected: {rejected.sentence}. If the branch "
                        "is protected, allow the token to push or set the target to open pull requests."
                    ) from rejected
            else:
                return commit
        raise TransientError(f"Other commits kept reaching branch {self.branch} first.")

    # Pull requests

    @cached_property
    def _forge(self) -> Forge:
        return self.change.config.get_forge()

    def _find_pull_request(self) -> PullRequest | None:
        if number := self.step.record.get("pull"):
            return self._forge.get(number)
        return self._forge.find(self.head_branch) if self._attempts else None

    def _deliver_pull_request(self) -> str:
        pull = self._find_pull_request()
        if pull is None:
            base = self.clone.fetch(self.branch)
            if not (commit := self._commit(base)):
                return base
            pull = self._open_pull_request(commit)
        if "pull" not in self.step.record:
            self.work.remember(
                self.step,
                pull=pull.number,
                pull_url=pull.url,
                checked=[*self._attempts, self.step.record["base"]],
                merges=self.change.config.merges,
            )
        if pull.is_open and pull.base_branch == self.branch:
            pull = self._advance(pull)
        return self._accept_merge(pull)

    def _open_pull_request(self, commit: str) -> PullRequest:
        self.clone.push(commit, self.head_branch, force=True)
        body = (
            f"Merging this pull request deploys it. See {self.change.url} for the approvals and "
            "the manifest diff. Gatehouse closes the pull request if its changes are edited."
        )
        if self.change.config.merges:
            body += " Gatehouse merges it once the branch's protection allows that."
        return self._forge.create(self.head_branch, self.branch, self.title, body)

    def _accept_merge(self, pull: PullRequest) -> str:
        """Return the commit of a pull request that is no longer open on the branch."""
        if pull.base_branch != self.branch:
            raise PermanentError(f"Pull request {pull} was moved to branch {pull.base_branch}.")
        if not pull.merged_as:
            raise PermanentError(f"Pull request {pull} was closed without being merged.")
        if self._statuses.get(pull.head) != "success" and (blockers := self.get_blockers()):
            raise PermanentError(f"Pull request {pull} was merged without clearance. {blockers}")
        self.work.warn(self.step, "")
        if self.change.config.merges:
            self.clone.delete_branch(self.head_branch)
        return pull.merged_as

    def _advance(self, pull: PullRequest) -> PullRequest:
        """Publish the status of an open pull request. Return it once it is merged, or suspend."""
        if self.work.is_past_deadline:
            cause = self.step.record.get("warning", "")
            raise PermanentError(
                f"Pull request {pull} was not merged before the timeout. {cause}".strip()
            )
        self._yield_to_urgent_request(pull)
        self._wait_for_clearance(pull)
        self._check_pull_request(pull)
        for subject in pull.status_subjects:
            self._publish(subject, "success", f"{self.change.request.label} is approved.")
        if not self.change.config.merges:
            self.work.warn(self.step, "")
            self._suspend(f"Waiting for pull request {pull} to be merged.")
        try:
            return self._merge(pull)
        except MergeBlocked as blocked:
            if blocked.obstacle in {Obstacle.BEHIND, Obstacle.CONFLICT} and self._rebase(pull):
                self._suspend(f"Pull request {pull} was updated to the latest commit of its base.")
            self.work.warn(self.step, blocked.describe(pull))
            self._suspend(blocked.describe(pull))

    def _rebase(self, pull: PullRequest) -> bool:
        """Make the commit again on the branch's tip, and return whether that changed the pull request."""
        tip = self.clone.fetch(self.branch)
        has_moved = self.clone.get_tip(self.head_branch) != pull.head
        if has_moved or self._attempts.get(pull.head) == tip:
            return False
        if not (commit := self._commit(tip)):
            return False
        try:
            self.clone.push(commit, self.head_branch, force=True)
        except PushRejected:
            return False
        return True

    def _merge(self, pull: PullRequest) -> PullRequest:
        """Merge the head commit that was checked. Clearance is the last check before the request.

        After a lost response, the next turn finds the pull request merged, or checks everything again.
        """
        merger = get_merger(self.change.config)
        fields = merger.prepare(pull)
        self._wait_after_base_moves(pull, merger.outdated_delay)
        if self._forge.get(pull.number) != pull:  # no provider has a condition for the base branch
            raise MergeBlocked(Obstacle.CHECKING)
        self.work.confirm()
        self._wait_for_clearance(pull)
        merger.merge(pull, fields)
        merged = self._forge.get(pull.number)
        if merged.is_open:
            raise MergeBlocked(Obstacle.CHECKING)
        return merged

    def _wait_after_base_moves(self, pull: PullRequest, delay: timedelta) -> None:
        """Otherwise the merge could pass a rule that requires an up-to-date branch.

        Further commits do not extend the delay, so a busy branch cannot hold the merge.
        """
        tip = self.step.record["checked"][-1]
        if not delay or self._attempts.get(pull.head) == tip:
            return
        if self.work.time_since(self.step, f"outdated_{pull.head}") < delay:
            self._suspend(f"The base of pull request {pull} has moved. Waiting for the provider.")

    def _wait_for_clearance(self, pull: PullRequest) -> None:
        if blockers := self.get_blockers() or self.step.record.get("hold"):
            self._withdraw(pull, "pending", blockers)
            message = f"Pull request {pull} must not be merged yet. {blockers}"
            self.work.warn(self.step, message)
            self._suspend(message)

    def _suspend(self, message: str) -> NoReturn:
        waited = timezone.now() - (self.step.started_at or timezone.now())
        interval = min(max(waited / 10, MIN_POLL_INTERVAL), MAX_POLL_INTERVAL)
        self.work.suspend(self.step, message, interval=interval)

    def _yield_to_urgent_request(self, pull: PullRequest) -> None:
        request = self.change.request
        queued = ChangeRequest.objects.queued().filter(environment=request.environment_id)
        if request.kind not in _URGENT_KINDS and (
            urgent := queued.filter(kind__in=_URGENT_KINDS).first()
        ):
            raise PermanentError(
                f"Pull request {pull} was closed so that {urgent.label} ({urgent.kind}) can start."
            )

    def _check_pull_request(self, pull: PullRequest) -> None:
        """Accept a rebase or a merge from the base branch, but no other edit."""
        checked = self.step.record["checked"]
        tip = self.clone.get_tip(self.branch)
        if pull.head in checked and tip in checked:
            return
        tip = self.clone.fetch(self.branch, history=pull.head not in checked)
        if pull.head not in checked:
            base = self.clone.merge_base(tip, self.clone.fetch_commit(pull.head, history=True))
            expected = base and self.clone.commit(base, self.edit(base), self.title)
            if not expected or not self.clone.have_same_files(expected, pull.head):
                raise PermanentError(
                    f"Pull request {pull} was edited, so it no longer has the approved change. "
                    "Commit other changes separately, and submit a new change request."
                )
        # The branch has the change shortly before the provider reports the merge.
        if self.edit(tip):
            self.check_base(tip)
            self._check_shared_files(tip)
        self.work.remember(self.step, checked=[pull.head, tip])

    @property
    def _statuses(self) -> dict[str, str]:
        return dict(self.step.record.get("statuses", {}))

    def _publish(self, commit: str, status: Status, description: str) -> None:
        if self._statuses.get(commit) != status:
            self.work.remember(self.step, statuses=self._statuses | {commit: ""})
            self._forge.set_status(commit, status, description, self.change.url)
            self.work.remember(self.step, statuses=self._statuses | {commit: status})

    def _withdraw(self, pull: PullRequest, status: Status, description: str) -> None:
        """Earlier head commits count too, because the branch can be reset to one of them."""
        for subject in pull.status_subjects:
            self._publish(subject, status, description)
        for commit in self._statuses:
            with suppress(PermanentError):  # GitLab rejects a commit that is on no branch
                self._publish(commit, status, description)

    def _close(self, pull: PullRequest) -> None:
        try:
            self._forge.close(pull.number)
        except PermanentError as error:
            if self._forge.get(pull.number).is_open:
                raise
            raise TransientError(error.sentence) from error  # it was merged just now
