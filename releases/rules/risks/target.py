"""The risks in what the deployment target would do. Values can be secrets, so only keys are named."""

from collections.abc import Iterator
from typing import Final

from django.urls import reverse

from catalog.models import ArtifactKind
from common.text_lists import join_first
from releases.contents.locations import changes_repository
from releases.context.change import ChangeContext
from releases.context.dry_run import WARNING_MARKER, DryRunResult
from releases.reasons import Reason, Risk
from releases.rules.blockers.target import explain_outage

MAX_VALUE_KEYS: Final = 20
_DIFF_LINK: Final = ("#cr-manifests", "View diff")


def find_not_applied(context: ChangeContext) -> Iterator[Reason]:
    dry_run, request = context.target.dry_run, context.change_request
    if request.imported or (dry_run and dry_run.result == DryRunResult.WAITING):
        return
    delivery, problems = request.delivery or {}, context.target.not_applied
    for step in context.steps:
        artifact = step.to.artifact
        is_contradicted = artifact.name in delivery.get("contradicted", ())
        if artifact.pk in problems and (step.changes_content or is_contradicted):
            names = [context.project.slug, context.environment.name]
            risk = Risk.NOT_APPLIED(
                "{problem}", problem=problems[artifact.pk], artifact=artifact.name
            )
            risk = risk.with_link(reverse("deployments:target-settings", args=names), "View target")
            yield risk.serious(when=artifact.kind in {ArtifactKind.MODEL, ArtifactKind.PROMPT})
    for problem in delivery.get("warnings", ()):
        yield Risk.MODEL_REFERENCE("{problem}", problem=problem).serious()


def find_changed_values(context: ChangeContext) -> Iterator[Reason]:
    if keys := context.target.changed_value_keys:
        risk = Risk.HELM_VALUES(
            "It changes Helm values: {keys}.", keys=join_first(keys, MAX_VALUE_KEYS)
        )
        yield risk.with_link(*_DIFF_LINK).serious()


def find_side_effects(context: ChangeContext) -> Iterator[Reason]:
    """These also end approval-free paths."""
    for change in context.target.dry_run.side_effects if context.target.dry_run else ():
        yield Risk.SIDE_EFFECT("{change}", change=change).with_link(*_DIFF_LINK).serious()


def find_moved_images(context: ChangeContext) -> Iterator[Reason]:
    if moved := [
        step.to.artifact.name
        for step in context.steps
        if any(changes_repository(step.to, deployed.version) for deployed in step.present)
    ]:
        yield Risk.SIDE_EFFECT("It moves {artifacts} to another image repository.", artifacts=moved)


def find_in_diff(context: ChangeContext) -> Iterator[Reason]:
    if not (diff := context.target.dry_run.diff if context.target.dry_run else {}):
        return
    facts = diff["facts"]
    if facts["removed"]:
        yield Risk.DELETED_OBJECTS(
            "This change deletes {count} object{count:plural} from the cluster.",
            count=facts["removed"],
        ).serious()
    if facts["rbac_objects"]:
        yield Risk.MANIFESTS("This change affects roles, role bindings or service accounts.")
    if facts["hooks"]:
        yield Risk.MANIFESTS(
            "The manifests have {count} hook{count:plural}. A rollback does not undo what hooks do.",
            count=len(facts["hooks"]),
        )
    for warning in (*diff["warnings"], *diff.get("image_warnings", ())):
        yield Risk.MANIFESTS("{warning}", warning=warning)


def find_in_dry_run(context: ChangeContext) -> Iterator[Reason]:
    """Rollbacks and emergency changes proceed even if the target does not respond."""
    if (dry_run := context.target.dry_run) is None:
        return
    if dry_run.result == DryRunResult.NO_ANSWER:
        yield explain_outage(dry_run.sentence, Risk.DRY_RUN)
    elif dry_run.result == DryRunResult.ACCEPTED:
        for warning in dry_run.sentence.split(WARNING_MARKER)[1:]:
            yield Risk.DRY_RUN("{warning}", warning=warning)
