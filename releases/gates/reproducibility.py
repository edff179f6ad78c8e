"""Reproducibility gate: a checklist of what is needed to train a model again."""

import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from releases.gates.checks import ReproducibilityCheck, ReproducibilityCheckName
from releases.gates.gate import Gate, GateItem, GateOutcome
from releases.states import GateVerdict

# Recognized environment files. MLflow writes the first three next to every model.
ENVIRONMENT_FILES: Final = (
    "requirements.txt", "conda.yaml", "python_env.yaml", "pyproject.toml", "uv.lock", "poetry.lock",
    "environment.yml", "environment.yaml", "Pipfile.lock",
)  # fmt: skip
IMAGE_TAGS: Final = ("gatehouse.image", "mlflow.docker.image.uri")
"""Run tags that name the training image; MLflow Projects sets the second."""
_MAX_LISTED: Final = 5
_COMMIT: Final = re.compile(r"[0-9a-f]{7,64}", re.IGNORECASE)
_BY_DIGEST: Final = re.compile(r"(^|@)sha256:[0-9a-f]{64}\Z")
_STRENGTHS: Final = {"none": 0, "weak": 1, "strong": 2}


@dataclass(frozen=True)
class Provenance:
    """The recorded origin of an item.

    Attributes:
        has_record: whether a model registry recorded the training; otherwise only commit and image
            are known.
        commit: the source commit; empty if unknown.
        is_dirty: whether the working copy had uncommitted changes; None if unknown.
        parameters: the number of recorded parameters.
        datasets: ``{"name", "strength"}`` for each, with the strength of its best known digest.
        files: paths of the model's files; None if they could not be read.
        image: the training image, or the item itself if it is an image.
        is_mlflow: whether hints may name MLflow's tags and functions.
    """

    has_record: bool
    commit: str = ""
    is_dirty: bool | None = None
    parameters: int = 0
    datasets: Sequence[Mapping[str, Any]] = ()
    files: Sequence[str] | None = None
    image: str = ""
    is_mlflow: bool = True

    def hint(self, text: str, mlflow_detail: str) -> str:
        """Return a fix, which ends with the detail only for an MLflow model."""
        return f"{text}{mlflow_detail if self.is_mlflow else ''}."


@dataclass(frozen=True, slots=True)
class ReproducibilityCheckResult:
    """The result of one checklist item: pass, fail or inconclusive, with a message and a fix."""

    name: ReproducibilityCheckName
    title: str
    outcome: GateVerdict
    sentence: str
    satisfied_by: str = ""


_CheckResult = tuple[GateVerdict, str, str]


def run_reproducibility_checks(
    provenance: Provenance, rule: ReproducibilityCheck
) -> list[ReproducibilityCheckResult]:
    """Run every required check that applies to the item."""
    return [
        ReproducibilityCheckResult(name, CHECK_TITLES[name], *_CHECKS[name](provenance, rule))
        for name in rule.checks
        if provenance.has_record or name in _GENERIC_CHECKS
    ]


def evaluate_reproducibility(
    gate: Gate, rule: ReproducibilityCheck, item: GateItem, provenance: Provenance
) -> GateOutcome:
    """Evaluate the whole checklist for one item."""
    if item.kind == "model" and not provenance.has_record:
        return GateOutcome(
            GateVerdict.INCONCLUSIVE,
            f"{item} did not come from a model registry, so it has no training record.",
            gate.satisfied_by
            or "Register the version in a model registry, from the run that trained it.",
        )
    checks = run_reproducibility_checks(provenance, rule)
    not_passed = [check for check in checks if check.outcome != GateVerdict.PASS]
    if not not_passed:
        message = f"{len(checks)} of {len(checks)} checks passed."
        return GateOutcome.for_item(item, GateVerdict.PASS, message)
    has_failure = any(check.outcome == GateVerdict.FAIL for check in not_passed)
    is_inconclusive = any(check.outcome == GateVerdict.INCONCLUSIVE for check in not_passed)
    verdict = gate.failure_verdict if has_failure else GateVerdict.INCONCLUSIVE
    if is_inconclusive and verdict == GateVerdict.WARN:
        verdict = GateVerdict.INCONCLUSIVE
    return GateOutcome.for_item(
        item,
        verdict,
        " ".join(check.sentence for check in not_passed),
        gate.satisfied_by or " ".join(check.satisfied_by for check in not_passed),
    )


def _check_commit(provenance: Provenance, _rule: ReproducibilityCheck) -> _CheckResult:
    hint = provenance.hint(
        "Train from a Git checkout", ", so that MLflow records mlflow.source.git.commit"
    )
    if _COMMIT.fullmatch(provenance.commit):
        return GateVerdict.PASS, f"The code is commit {provenance.commit[:12]}.", ""
    if provenance.commit:
        return (
            GateVerdict.FAIL,
            f"{provenance.commit!r:.60} is not a valid commit hash: 7 to 64 hexadecimal digits.",
            hint,
        )
    return (
        GateVerdict.INCONCLUSIVE,
        "No source commit is recorded.",
        hint,
    )


def _check_clean_tree(provenance: Provenance, _rule: ReproducibilityCheck) -> _CheckResult:
    match provenance.is_dirty:
        case False:
            return GateVerdict.PASS, "The working copy had no uncommitted changes.", ""
        case True:
            return (
                GateVerdict.FAIL,
                "The working copy had uncommitted changes.",
                "Commit the changes and train again.",
            )
        case _:
            return (
                GateVerdict.INCONCLUSIVE,
                "The state of the working copy is not recorded.",
                "Set the run's tag mlflow.source.git.dirty to false during training."
                if provenance.is_mlflow
                else "This registry does not record it. Remove this check from the gate.",
            )


def _check_parameters(provenance: Provenance, _rule: ReproducibilityCheck) -> _CheckResult:
    if provenance.parameters:
        count = provenance.parameters
        number = "1 parameter is" if count == 1 else f"{count} parameters are"
        return GateVerdict.PASS, f"{number} recorded.", ""
    return (
        GateVerdict.INCONCLUSIVE,
        "No parameter of the training is recorded.",
        provenance.hint(
            "Log the parameters, including the seed, in the run", " (mlflow.log_params)"
        ),
    )


def _check_datasets(provenance: Provenance, rule: ReproducibilityCheck) -> _CheckResult:
    if not provenance.datasets:
        return (
            GateVerdict.INCONCLUSIVE,
            "No training data is recorded.",
            "Log the dataset as an input of the run (mlflow.log_input), with a digest of its content."
            if provenance.is_mlflow
            else "Upload a dvc.lock or a dataset report as evidence.",
        )
    min_strength = _STRENGTHS[rule.dataset_strength]
    too_weak = [
        dataset
        for dataset in provenance.datasets
        if _STRENGTHS.get(dataset["strength"], 0) < min_strength
    ]
    if not too_weak:
        number = len(provenance.datasets)
        sets = "The dataset is" if number == 1 else f"All {number} datasets are"
        return GateVerdict.PASS, f"{sets} identified by a sufficiently strong digest.", ""
    names = ", ".join(str(entry["name"]) for entry in too_weak[:_MAX_LISTED])
    if all(entry["strength"] == "none" for entry in too_weak):
        return GateVerdict.FAIL, f"No digest is recorded for the data {names}.", _DIGEST_REMEDY
    return (
        GateVerdict.FAIL,
        f"The digest of {names} does not identify the content (MLflow's default covers only the first rows).",
        _DIGEST_REMEDY,
    )


_DIGEST_REMEDY: Final = (
    "Upload a dvc.lock or a dataset report as evidence, or log the data with a content digest: a "
    "DVC hash, a Delta table version or a SHA-256."
)


def _check_environment_file(provenance: Provenance, _rule: ReproducibilityCheck) -> _CheckResult:
    if provenance.files is None:
        return (
            GateVerdict.INCONCLUSIVE,
            "The model's files could not be read, so its dependencies are unknown.",
            "Give Gatehouse access to the model's files, or register the version again.",
        )
    paths = [path for path in provenance.files if path.rpartition("/")[2] in ENVIRONMENT_FILES]
    if paths:
        return (
            GateVerdict.PASS,
            f"Dependencies are declared in {', '.join(paths[:_MAX_LISTED])}.",
            "",
        )
    return (
        GateVerdict.FAIL,
        "The model has no file that declares its dependencies.",
        provenance.hint(
            f"Log the model with {', '.join(ENVIRONMENT_FILES[:3])}", ", as MLflow does by default"
        ),
    )


def _check_image(provenance: Provenance, _rule: ReproducibilityCheck) -> _CheckResult:
    if not provenance.image:
        return (
            GateVerdict.INCONCLUSIVE,
            "No training image is recorded.",
            f"Set the run's tag {IMAGE_TAGS[0]} to the image with its digest: name@sha256:….",
        )
    if _BY_DIGEST.search(provenance.image):
        return GateVerdict.PASS, f"The image is pinned by digest: {provenance.image}.", ""
    return (
        GateVerdict.FAIL,
        f"The image {provenance.image} is named by a tag, which may be moved.",
        "Reference the image by digest: name@sha256:….",
    )


CHECK_TITLES: Final[Mapping[ReproducibilityCheckName, str]] = {
    ReproducibilityCheckName.COMMIT: "Commit recorded",
    ReproducibilityCheckName.CLEAN_TREE: "Working copy clean",
    ReproducibilityCheckName.PARAMETERS: "Parameters recorded",
    ReproducibilityCheckName.DATASET: "Data pinned by digest",
    ReproducibilityCheckName.ENVIRONMENT: "Environment file present",
    ReproducibilityCheckName.IMAGE: "Image pinned by digest",
}
_CHECKS: Final[
    Mapping[ReproducibilityCheckName, Callable[[Provenance, ReproducibilityCheck], _CheckResult]]
] = {
    ReproducibilityCheckName.COMMIT: _check_commit,
    ReproducibilityCheckName.CLEAN_TREE: _check_clean_tree,
    ReproducibilityCheckName.PARAMETERS: _check_parameters,
    ReproducibilityCheckName.DATASET: _check_datasets,
    ReproducibilityCheckName.ENVIRONMENT: _check_environment_file,
    ReproducibilityCheckName.IMAGE: _check_image,
}
_GENERIC_CHECKS: Final = frozenset(
    {ReproducibilityCheckName.COMMIT, ReproducibilityCheckName.IMAGE}
)
