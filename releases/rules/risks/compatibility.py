"""Whether a model and the code that calls it fit together."""

from collections.abc import Iterator
from typing import Final

from releases.context.change import ChangeContext
from releases.reasons import Reason, Risk
from releases.reasons.findings import RiskFinding

_MAX_COMBINATIONS: Final = 3


def find_incompatible_models(context: ChangeContext) -> Iterator[Reason]:
    for version, deployed, change in context.models.incompatible:
        risk = Risk.INCOMPATIBLE_MODEL(
            "The signature of {version} is incompatible with that of {deployed}, and no image changes "
            "with it: {change}.",
            version=version,
            deployed=deployed,
            change=change.description,
        )
        label = f"the signature of {version}"
        yield risk.serious(
            [RiskFinding.of(risk.code, version.digest, deployed.digest, label=label)]
        )


def find_signature_changes(context: ChangeContext) -> Iterator[Reason]:
    models = context.models
    for row in models.signature_changes:
        if row in models.incompatible:
            continue
        yield Risk.INPUT_SCHEMA(
            "The {subject} of {version} changed: {change}.",
            subject="signature" if row.change.outputs else "input schema",
            version=row.version,
            change=row.change.description,
        )


def find_untested_combinations(context: ChangeContext) -> Iterator[Reason]:
    for model, image, environment in context.models.untested_combinations[:_MAX_COMBINATIONS]:
        yield Risk.UNTESTED_COMBINATION(
            "{model} and {artifact} will run together, but never did in {environment}.",
            model=model.label,
            artifact=image.label,
            environment=environment,
        )
