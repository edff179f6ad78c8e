"""The port to whoever does the work, and everything else that differs between them.

An executor says beforehand which steps it will take, then takes those that are not done yet. It may be
asked again at any time, by another worker, after a crash: every step is idempotent or finds out how far
it got. It writes only through :class:`~deployments.executors.work.Work`, which refuses a worker that has
lost its lease, and it holds no transaction while somebody else is being asked.

An executor never sleeps or polls in a loop. A step that has to wait calls ``Work.suspend``.
"""

from abc import ABC, abstractmethod
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from typing import Any

from catalog.models import ArtifactVersion
from deployments.executors.fields import TargetField
from deployments.executors.work import Work
from deployments.models import StepVerb, Target
from releases.models import ChangeRequest

Document = dict[str, Any]
"""Canonical JSON: no floats, no secrets, no personal data."""


class DefiniteNo(Exception):
    """The target said no, or what runs is not what was approved. Asking again cannot help."""

    def __init__(self, sentence: str) -> None:
        super().__init__(sentence)
        self.sentence = sentence


class NoAnswer(Exception):
    """Nobody could tell: no answer, or one that says "not now". Asking again may help."""

    def __init__(self, sentence: str) -> None:
        super().__init__(sentence)
        self.sentence = sentence


@dataclass(frozen=True)
class PlannedStep:
    """A step that the page shows before it begins."""

    verb: StepVerb
    title: str
    workload: str = ""
    record: dict[str, Any] = field(default_factory=dict)


@dataclass(frozen=True)
class Done:
    """Everything is carried out and verified; ``what`` says so in words."""

    what: str


@dataclass(frozen=True)
class Waits:
    """Somebody outside has been told, or must be asked, and will report."""


@dataclass(frozen=True)
class Later:
    """Nothing can be done before that moment: the worker does something else meanwhile."""

    at: datetime


@dataclass(frozen=True)
class FoundWorkload:
    """A container that runs there, to which an artifact could be bound."""

    kind: str
    name: str
    container: str
    image: str


@dataclass(frozen=True)
class Tested:
    """The target can be worked with; the sentence says what was seen."""

    sentence: str
    workloads: Sequence[FoundWorkload] = ()


class Executor(ABC):
    """One way in which environments are reached.

    Attributes:
        kind: how rows, clients and signed statements name it, so it never changes.
        title: how people read it.
        help: what it does, for whoever chooses one.
        adverb: how something was carried out, as part of a sentence: "by hand".
        position: where it stands in lists.
        fields: what its targets have besides the kind and the time limit.
        longest_seconds: the most that a target may allow an attempt.
        usual_seconds: what a target allows unless it says otherwise.
        binds_workloads: whether artifacts are bound to workloads that run them.
        compares_digests: whether it compares what runs with what was approved.
        is_attested: whether a person says how it went.
        has_dry_run: whether the target can be asked if it would take a release.
        is_testable: whether it can be asked before there is one.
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
    has_dry_run: bool = False
    is_testable: bool = False

    # ── the target, and what is signed about it ──────────────────────────────────────────────────

    def check(self, target: Target) -> None:  # noqa: B027 -- many have nothing to add
        """Refuse a target whose fields fit one by one, but not together or not here.

        Raises:
            TargetRefused: with the field.
        """

    @abstractmethod
    def in_words(self, target: Target) -> str:
        """Return how the environment is reached, as part of the log's sentence. It names no secret."""

    def signed(self, target: Target) -> Document:
        """Return what the signed statement says besides the kind, the revision and the time limit.

        What was signed stands: a member that is added later may only appear where it is set.
        """
        return {}

    @abstractmethod
    def signed_in_words(self, signed: Mapping[str, Any]) -> str:
        """Return what a statement, however old, says about the target."""

    def obstacles(self, versions: Sequence[ArtifactVersion], target: Target) -> list[str]:
        """Return a sentence per reason for which these cannot be deployed there, known before anybody signs.

        Called inside a transaction: ask nobody outside.
        """
        return []

    def allowed(self, target: Target) -> timedelta:
        """Return how long an attempt may take."""
        return timedelta(seconds=target.timeout_seconds)

    def endpoint(self, target: Target) -> str:
        """Identify the outside system. Targets that share it share a limit on slow calls."""
        return f"environment:{target.environment_id}"

    def test(self, target: Target, *, prepare: bool = False) -> Tested:
        """Ask, without any effect, whether the portal can reach the target and work there. A worker does it.

        Args:
            target: how the environment is reached.
            prepare: whether an empty place that is missing is to be made, as somebody asked.

        Raises:
            DefiniteNo: something is missing.
            NoAnswer: nobody could tell.
        """
        raise NotImplementedError

    def dry_run(self, change_request: ChangeRequest, target: Target) -> str:
        """Ask the target, without any effect, whether it would take the change. Return what it said.

        A worker does it, before people are asked to sign.

        Raises:
            DefiniteNo: it would refuse.
            NoAnswer: nobody could tell; ask again later.
        """
        raise NotImplementedError

    # ── carrying out ─────────────────────────────────────────────────────────────────────────────

    @abstractmethod
    def steps(self, change_request: ChangeRequest, target: Target) -> list[PlannedStep]:
        """Say what will be done, in order. Called inside a transaction: ask nobody outside."""

    @abstractmethod
    def advance(self, work: Work) -> Done | Waits | Later:
        """Do everything that is not done yet.

        Raises:
            DefiniteNo: it cannot be done; what was begun must be put back.
            NoAnswer: nobody could tell; ask again later.
            Suspended: a step has to wait.
            LeaseLost: another worker does it now.
        """

    def put_back(self, work: Work) -> list[str]:
        """Undo what was done, as far as that can be, and return the sentences about what could not be.

        Raises:
            NoAnswer: nobody could tell; ask again later.
            Suspended: a step has to wait.
            LeaseLost: another worker does it now.
        """
        return []
