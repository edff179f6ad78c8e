"""Evaluation runs of prompts, independent of the registry's API."""

from collections import Counter
from dataclasses import astuple, dataclass, field
from typing import NamedTuple, Protocol, runtime_checkable

from models_registry.clients.base import RemoteRun
from models_registry.clients.values import compute_fingerprint


class PromptLink(NamedTuple):
    """A prompt that was loaded. ``version`` is as the client wrote it, so it may not be a number."""

    name: str
    version: str


@dataclass(frozen=True)
class Criterion:
    """A condition on a score, which the run's author set."""

    metric: str
    comparator: str
    threshold: float

    def __str__(self) -> str:
        return f"{self.metric} {self.comparator} {self.threshold!r}"

    def is_met_by(self, value: float) -> bool:
        return value >= self.threshold if self.comparator == ">=" else value <= self.threshold


@dataclass(frozen=True)
class PromptEvaluation:
    """A run that scored the output of prompts.

    Attributes:
        links: The prompts that the run loaded. Empty if they cannot be read.
        criteria: None if they cannot be read.
        scorers_digest: Identifies the scorers' code. Empty if the client did not record it.
        expected_rows: The size of the dataset, if known.
    """

    run: RemoteRun
    links: tuple[PromptLink, ...]
    criteria: tuple[Criterion, ...] | None
    scorers_digest: str
    expected_rows: int | None

    @property
    def fingerprint(self) -> str:
        """Changes with the result. Deleting a run does not withdraw what it showed."""
        run, criteria = self.run, self.criteria and list(map(astuple, self.criteria))
        links = list(map(list, self.links))
        return compute_fingerprint([run.run_id, run.status, run.metrics, links, criteria])


@dataclass
class ScoredRows:
    """What a run's rows add up to. Inputs, outputs and rationales are not kept.

    Attributes:
        links: The prompts that any row loaded.
        passed, failed, errors: Results by scorer. A number is neither passed nor failed.
    """

    count: int = 0
    is_complete: bool = True
    links: set[PromptLink] = field(default_factory=set)
    passed: Counter[str] = field(default_factory=Counter)
    failed: Counter[str] = field(default_factory=Counter)
    errors: Counter[str] = field(default_factory=Counter)


@runtime_checkable
class PromptEvaluationSource(Protocol):
    """A client whose registry keeps evaluations of prompts."""

    def prompt_evaluations(self, name: str) -> list[PromptEvaluation]:
        """Return the newest evaluations that loaded any version of the prompt, including deleted ones."""

    def scored_rows(self, run: RemoteRun) -> ScoredRows:
        """Add up the results of an evaluation's rows."""
