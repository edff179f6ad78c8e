"""Decide which of a registry's prompt evaluations a gate reads, and explain those that are missing."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Final

from catalog.models import ArtifactKind, ArtifactVersion
from releases.context.gate_inputs import GateInputs
from releases.evidence.prompt_evaluations import EVALUATION_KIND, is_imported_evaluation
from releases.gates import Gate, GateOutcome
from releases.gates.evaluate import combine_outcomes
from releases.models import Evidence
from releases.reasons import Blocker
from releases.rules.gates.gate_finding import GateFinding
from releases.states import GateVerdict
from report_formats.outcomes import EvidenceOutcome

_ADVERSE: Final = (EvidenceOutcome.FAIL, EvidenceOutcome.ERROR)
_HOW_TO_EVALUATE: Final = (
    "Or run mlflow.genai.evaluate with a predict_fn that calls load_prompt for this version only."
)
_HOW_TO_CORRECT: Final = "Correct that, and run mlflow.genai.evaluate again."
_HOW_TO_REPEAT: Final = (
    "Fix the prompt, or repeat the run with the same data and scorers. To accept some failed rows, set "
    "quality_criteria."
)


def exclude_unused_evaluations(gate: Gate, inputs: GateInputs) -> GateInputs:
    """For a gate on each item: beside an upload, or under ``require_ci``, only failures count."""
    if gate.evidence != EVALUATION_KIND:
        return inputs
    reports = {}
    for key, current in inputs.reports.items():
        needs_none = gate.require_ci or not all(map(is_imported_evaluation, current.rows))
        has_result = any(row.outcome != EvidenceOutcome.INCONCLUSIVE for row in current.rows)
        rows = [
            row
            for row in current.rows
            if not is_imported_evaluation(row)
            or row.outcome in _ADVERSE
            or not (needs_none or (has_result and row.outcome == EvidenceOutcome.INCONCLUSIVE))
        ]
        reports[key] = replace(current, rows=rows)
    return replace(inputs, reports=reports)


@dataclass(frozen=True)
class ReleaseEvaluations:
    """The evaluations of a release's prompts, for a gate with ``per_release``.

    Attributes:
        has_upload: whether the release has a report of its own. Then only failures count.
    """

    gate: Gate
    versions: Sequence[ArtifactVersion]
    inputs: GateInputs
    has_upload: bool

    @cached_property
    def rows(self) -> list[Evidence]:
        """The reports that the gate reads."""
        return [row for version in self._prompts for row in self._select(version)]

    def explain(self, finding: GateFinding) -> GateFinding:
        """Block for each prompt without an evaluation, and say what the runs showed."""
        state = self.inputs.prompts
        if not (self.rows or any(row.pk in state.imported for row in self._prompts)):
            return finding
        outcome = finding.outcome
        adverse = [row for row in self.rows if row.outcome in _ADVERSE]
        if adverse and outcome.outcome != GateVerdict.PASS:
            note = "" if finding.reports.rows[1:] else self._describe(adverse[0])
            outcome = replace(outcome.with_note(after=note), satisfied_by=_HOW_TO_REPEAT)
        if gaps := " ".join(self._list_gaps()):
            advice = f"{outcome.satisfied_by or self.gate.satisfied_by} {_HOW_TO_EVALUATE}".strip()
            if self._has_only_inconclusive_runs:
                advice = _HOW_TO_CORRECT
            missing = GateOutcome(GateVerdict.INCONCLUSIVE, gaps, advice)
            outcome = (
                combine_outcomes([outcome, missing]) if self._has_problem(finding) else missing
            )
        if state.is_unread and not outcome.outcome.is_passing:
            message = "The prompts' evaluations are being read from MLflow."
            outcome = GateOutcome(GateVerdict.INCONCLUSIVE, message)
            return finding._replace(
                outcome=outcome, is_pending=True, code=Blocker.GATE_SOURCE_UNAVAILABLE
            )
        return finding._replace(outcome=outcome)

    @property
    def _has_only_inconclusive_runs(self) -> bool:
        """Whether each prompt without a result has a run, whose message says what is wrong with it."""
        runs = [self._get_imported(row) for row in self._prompts if not self._select(row)]
        return all({row.outcome for row in rows} == {EvidenceOutcome.INCONCLUSIVE} for rows in runs)

    def _has_problem(self, finding: GateFinding) -> bool:
        """Whether the gate read reports that did not satisfy it, including those of the same content."""
        return bool(finding.reports.rows) and finding.outcome.outcome != GateVerdict.PASS

    @property
    def _prompts(self) -> list[ArtifactVersion]:
        if self.gate.evidence != EVALUATION_KIND:
            return []
        return [row for row in self.versions if row.artifact.kind == ArtifactKind.PROMPT]

    def _get_imported(self, version: ArtifactVersion) -> list[Evidence]:
        rows = self.inputs.reports[version.pk, EVALUATION_KIND].rows
        return list(filter(is_imported_evaluation, rows))

    def _select(self, version: ArtifactVersion) -> list[Evidence]:
        counts_passes = not (self.has_upload or self.gate.require_ci)
        return [
            row
            for row in self._get_imported(version)
            if row.outcome in _ADVERSE
            or (
                counts_passes
                and row.outcome == EvidenceOutcome.PASS
                and not self._find_later(version, row)
            )
        ]

    def _find_later(self, version: ArtifactVersion, report: Evidence) -> ArtifactVersion | None:
        """Return a changed part that is newer than the evaluation of an unchanged prompt."""
        changed, run = self.inputs.prompts.changed, report.facts["run"]
        later = (
            row
            for row in changed
            if row.registered_at.timestamp() > run["began_at"]
            and not (row.commit and row.commit == run["commit"])
        )
        return None if version in changed else next(later, None)

    def _list_gaps(self) -> Iterator[str]:
        if self.has_upload or self.gate.require_ci:
            return
        changed = [row for row in self._prompts if row in self.inputs.prompts.changed]
        for version in changed if changed or self.rows else self._prompts:
            if not self._select(version):
                yield self._describe_gap(version)

    def _describe_gap(self, version: ArtifactVersion) -> str:
        reports = self._get_imported(version)
        passed = [row for row in reports if row.outcome == EvidenceOutcome.PASS]
        if passed:
            return f"{version} was evaluated before {self._find_later(version, passed[-1])} was registered."
        if reports:
            return f"No evaluation of {version} counts. {self._describe(reports[-1])}"
        if self.inputs.prompts.has_error:
            return f"The evaluations of {version} could not be read from MLflow. Its page shows the error."
        return f"No model test report for this release, and no MLflow evaluation of {version}."

    def _describe(self, report: Evidence) -> str:
        return f"{report.name}: {report.summary}"
