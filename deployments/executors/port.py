"""The executor interface.

An executor lists its steps in advance, then runs those that are not complete. Any worker may call
it again at any time, including after a crash, so every step must be idempotent or resumable. It
writes only through :class:`~deployments.executors.work.Work`, which rejects a worker that has lost
its lease, and holds no transaction during external calls.

An executor never sleeps or polls in a loop. A step that has to wait calls ``Work.suspend``.
"""

import json
from abc import ABC, abstractmethod
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from typing import Any

from catalog.models import ArtifactVersion
from deployments.delivery.plan import Delivery, plan_delivery
from deployments.executors.destinations import Destination, get_namespace_destinations
from deployments.executors.fields import TargetField
from deployments.executors.work import Work
from deployments.models import DeploymentStep, StepType, Target
from deployments.rendering import Manifest, Rendering
from deployments.target_errors import PermanentError as PermanentError
from deployments.target_errors import TransientError as TransientError
from releases.models import ChangeRequest

Document = dict[str, Any]
"""Canonical JSON: no floats, no secrets, no personal data."""


# Aliases for executors written against version 0.2.
DefiniteNo = PermanentError
NoAnswer = TransientError


@dataclass(frozen=True)
class PlannedStep:
    """A step that is displayed before it starts."""

    verb: StepType
    title: str
    workload: str = ""
    record: dict[str, Any] = field(default_factory=dict)


@dataclass(frozen=True)
class Done:
    """All steps are complete. ``what`` summarizes the result."""

    what: str


@dataclass(frozen=True)
class Waits:
    """The deployment waits for a user or an external system to report the result."""


@dataclass(frozen=True)
class Later:
    """The deployment is suspended until ``at``, and the worker is freed."""

    at: datetime


@dataclass(frozen=True)
class FoundWorkload:
    """A container in the target that an artifact could be bound to."""

    kind: str
    name: str
    container: str
    image: str


@dataclass(frozen=True)
class Tested:
    """The result of a successful connection test."""

    sentence: str
    workloads: Sequence[FoundWorkload] = ()
    manifests: Sequence[Manifest] = field(default=(), repr=False)
    values: Mapping[str, Any] = field(default_factory=dict, repr=False)
    """The deployed Helm values. They and the manifests are only searched for model references."""


@dataclass(frozen=True)
class Pointer:
    """A name in an outside system that decides which version of an artifact is served."""

    kind: str
    """A display name, such as "Alias"."""
    name: str
    """Unique within the target."""
    artifact: str
    label: str = field(default="", compare=False)
    """The outside system's spelling of the name, if it differs."""

    @property
    def display_name(self) -> str:
        return self.label or self.name

    @property
    def location(self) -> str:
        """The location as display text."""
        return f"{self.kind} {self.name}"[:200]


@dataclass(frozen=True, kw_only=True)
class PointerState:
    """What a pointer refers to.

    Attributes:
        value: the outside system's name for it, or for what it is changing to. Empty for nothing.
        description: display text, such as "version 3". Defaults to ``value``.
        digest: the digest of its content. Empty if Gatehouse does not know that content.
        version: its ``ArtifactVersion.version``, if versions with equal digests can be told apart.
        uri: its address. With a digest, an unregistered version can be adopted.
        revision: the outside system's token for a conditional update.
        pending: a sentence, while a change has not settled.
        error: a sentence, if it has settled but does not serve.
    """

    value: str = ""
    description: str = ""
    digest: str = ""
    version: str = ""
    uri: str = ""
    revision: str = ""
    pending: str = ""
    error: str = ""

    @property
    def label(self) -> str:
        return self.description or self.value or "nothing"


class Executor(ABC):
    """Deploys to one kind of target.

    Attributes:
        kind: the stable identifier used in the database, the API and approval statements.
        title: the display name.
        help: a short description for the target form.
        adverb: a phrase that completes "deployed …", such as "manually".
        position: the sort order in lists.
        fields: the target's fields, other than the kind and the timeout.
        longest_seconds: the maximum timeout.
        usual_seconds: the default timeout.
        binds_workloads: whether artifacts are bound to workloads.
        compares_digests: whether it compares running digests with the approved ones.
        is_attested: whether a user reports the result.
        restores_itself: whether ``put_back`` restores the target. If not, a stop submits a rollback.
        has_dry_run: whether it supports dry runs.
        renders: whether it renders manifests, whose diff is then part of the approval.
        is_testable: whether it supports connection tests.
        is_polled: whether its live state comes from ``observe`` instead of the cluster watcher.
    """

    kind: str
    title: str
    help: str
    adverb: str
    position: int
    fields: Sequence[TargetField] = ()
    longest_seconds: int
    usual_seconds: int = 600
    binds_workloads: bool = False
    compares_digests: bool = False
    is_attested: bool = False
    restores_itself: bool = False
    has_dry_run: bool = False
    renders: bool = False
    is_testable: bool = False
    is_polled: bool = False

    # Target settings and the approval statement

    def check(self, target: Target) -> None:  # noqa: B027 -- optional hook
        """Validate the target as a whole, after its individual fields.

        Raises:
            InvalidTarget: a field is invalid.
        """

    def after_save(self, target: Target) -> None:  # noqa: B027 -- optional hook
        """Update rows that depend on the target, in the transaction that has saved it."""

    def destinations(self, target: Target) -> list[Destination]:
        """Return what the target writes to, what its rendering reads and which credentials it uses.

        Every executor must override this. It runs for all targets at once, so it makes no external calls
        and no queries; the environment, cluster and bindings are loaded. The default serves executors
        written before version 0.4, whose targets overlap if their settings are equal.
        """
        values = {option.name: option.of(target) for option in self.fields} | target.options
        identity = f"{self.kind} {json.dumps(values, sort_keys=True, default=str)}"
        own = Destination(identity, f"the settings of a {self.title} target")
        return [own, *get_namespace_destinations(target)]

    @abstractmethod
    def in_words(self, target: Target) -> str:
        """Describe the target as a phrase for the audit log. It must not contain secrets."""

    def signed(self, target: Target) -> Document:
        """Return the target's fields for the approval statement, other than kind, revision and timeout.

        A field added later must appear only when it is set, so that existing approvals stay valid.
        """
        return {}

    @abstractmethod
    def signed_in_words(self, signed: Mapping[str, Any]) -> str:
        """Describe the target in an approval statement of any age."""

    def obstacles(self, versions: Sequence[ArtifactVersion], target: Target) -> list[str]:
        """Return the reasons why the versions cannot be deployed, as far as they are known before approval.

        Called inside a transaction, so it must not make external calls.
        """
        return []

    def find_written(self, versions: Sequence[ArtifactVersion], target: Target) -> set[str]:
        """Return the names of the artifacts that it writes, or hands to another system.

        The others are a risk before approval, and "Not applied" afterwards. Makes no external calls.
        """
        return {version.artifact.name for version in versions}

    def read_delivery(self, versions: Sequence[ArtifactVersion], target: Target) -> Delivery:
        """Return what becomes of each item, for an executor that does not render. Runs in a worker.

        Raises:
            PermanentError, TransientError: the target cannot be read.
        """
        return plan_delivery(versions, target, self.find_written(versions, target))

    def allowed(self, target: Target) -> timedelta:
        """Return the deployment timeout."""
        return timedelta(seconds=target.timeout_seconds)

    def endpoint(self, target: Target) -> str:
        """Identify the outside system. Targets that share it share a limit on slow calls."""
        return f"environment:{target.environment_id}"

    def test(self, target: Target, *, prepare: bool = False) -> Tested:
        """Test the connection to the target. Runs in a worker, without side effects by default.

        Args:
            prepare: create missing resources, such as the namespace.

        Raises:
            PermanentError: a resource or permission is missing.
            TransientError: the target did not respond.
        """
        raise NotImplementedError

    def dry_run(self, change_request: ChangeRequest, target: Target) -> str:
        """Check, without side effects, that the target would accept the change. Return a summary.

        Runs in a worker before approvals are requested.

        Raises:
            PermanentError: the target would reject the change.
            TransientError: the target did not respond.
        """
        raise NotImplementedError

    def render(self, change_request: ChangeRequest, target: Target) -> Rendering:
        """Render the target's objects before and after the change, without side effects.

        Runs in a worker before ``dry_run``, and again just before the deployment starts.

        Raises:
            RenderError: the input cannot be rendered.
            PermanentError: the input does not exist or may not be read.
            TransientError: an outside system did not respond.
        """
        raise NotImplementedError

    def takes_values(self, target: Target) -> bool:
        """Return whether change requests for this target can have Helm values."""
        return self.renders

    def observe(self, target: Target) -> Mapping[Pointer, PointerState]:
        """Read the live state of a polled target, without side effects. Runs in a worker.

        Raises:
            PermanentError, TransientError: the live state is unknown.
        """
        raise NotImplementedError

    # Deploying

    @abstractmethod
    def steps(self, change_request: ChangeRequest, target: Target) -> list[PlannedStep]:
        """Return the steps in order. Called inside a transaction, so it must not make external calls."""

    @abstractmethod
    def advance(self, work: Work) -> Done | Waits | Later:
        """Run the remaining steps.

        Raises:
            PermanentError: the deployment failed and must be rolled back.
            TransientError: the target did not respond. The call is retried.
            DeploymentSuspended: a step has to wait.
            LeaseLost: another worker holds the lease.
        """

    def put_back(self, work: Work) -> list[str]:
        """Roll back as much as possible, and return an error message for each part that failed.

        Raises:
            TransientError: the target did not respond. The call is retried.
            DeploymentSuspended: a step has to wait.
            LeaseLost: another worker holds the lease.
        """
        return []

    def describe_stop_limits(self, steps: Sequence[DeploymentStep], target: Target) -> list[str]:
        """Return what stopping the deployment now cannot stop, and who can. Makes no external calls."""
        return []
