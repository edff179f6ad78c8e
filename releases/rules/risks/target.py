"""The risks in what the deployment target would do. Values can be secrets, so only keys are named."""

from collections.abc import Iterator, Sequence
from typing import Final

from django.urls import reverse

from catalog.models import ArtifactKind
from common.text_lists import join_first
from releases.contents.locations import changes_repository
from releases.context.change import ChangeContext
from releases.context.dry_run import DryRunResult
from releases.gates.limits import reads_any
from releases.models import ChangeKind
from releases.reasons import Reason, Risk
from releases.reasons.findings import RiskFinding
from releases.rules.blockers.target import explain_outage
from releases.rules.gates.gate_finding import GateFinding
from releases.rules.gates.manifest_gates import reads_manifest_diff
from releases.rules.risks.report_findings import identify_names
from releases.rules.risks.tolerance import find_tolerating_gates

MAX_VALUE_KEYS: Final = 20
_DIFF_LINK: Final = ("#cr-manifests", "View diff")


def find_not_applied(context: ChangeContext) -> Iterator[Reason]:
    dry_run, request = context.target.dry_run, context.change_request
    if request.imported or (dry_run and dry_run.result == DryRunResult.WAITING):
        return
    delivery, problems = request.delivery or {}, context.target.not_applied
    may_change_references = context.changes_values or any(
        row.artifact.kind != ArtifactKind.IMAGE for row in context.changed
    )
    for step in context.steps:
        artifact = step.to.artifact
        is_contradicted = artifact.name in delivery.get("contradicted", ())
        if artifact.pk in problems and (step.changes_content or is_contradicted):
            names = [context.project.slug, context.environment.name]
            risk = Risk.NOT_APPLIED(
                "{problem}", problem=problems[artifact.pk], artifact=artifact.name
            )
            risk = risk.with_link(reverse("deployments:target-settings", args=names), "View target")
            is_new = step.changes_content or may_change_references
            yield risk.serious(
                [RiskFinding.of(risk.code, artifact.pk)] if is_new else (),
                when=artifact.kind in {ArtifactKind.MODEL, ArtifactKind.PROMPT},
            )
    for problem in delivery.get("warnings", ()):
        risk = Risk.MODEL_REFERENCE("{problem}", problem=problem)
        yield risk.serious(None if may_change_references else ())


def find_changed_values(context: ChangeContext) -> Iterator[Reason]:
    if keys := context.target.changed_value_keys:
        risk = Risk.HELM_VALUES(
            "It changes Helm values: {keys}.", keys=join_first(keys, MAX_VALUE_KEYS)
        )
        yield risk.with_link(*_DIFF_LINK).serious()


def find_side_effects(context: ChangeContext) -> Iterator[Reason]:
    for change in context.target.dry_run.side_effects if context.target.dry_run else ():
        yield Risk.SIDE_EFFECT("{change}", change=change).with_link(*_DIFF_LINK).serious()


def find_chart_effects(context: ChangeContext) -> Iterator[Reason]:
    """Without standard changes, approvers read the diff of every chart anyway."""
    dry_run, layers = context.target.dry_run, context.effective.layers.values()
    if dry_run and context.kind == ChangeKind.PROMOTION and any(row.standard for row in layers):
        for change in dry_run.chart_effects:
            yield Risk.SIDE_EFFECT("{change}", change=change).with_link(*_DIFF_LINK).serious()


def find_moved_images(context: ChangeContext) -> Iterator[Reason]:
    if moved := [
        step.to.artifact.name
        for step in context.steps
        if any(changes_repository(step.to, deployed.version) for deployed in step.present)
    ]:
        yield Risk.SIDE_EFFECT("It moves {artifacts} to another image repository.", artifacts=moved)


def _find_deleted_objects(
    context: ChangeContext, gates: Sequence[GateFinding]
) -> list[RiskFinding]:
    """A diff without other effects deletes only objects that are named after the previous version."""
    dry_run = context.target.dry_run
    if not (dry_run and (dry_run.side_effects or dry_run.chart_effects or context.changes_values)):
        return []
    for gate in filter(reads_manifest_diff, find_tolerating_gates(context, gates)):
        if reads_any(gate, {"removed", "removed_objects"}):
            return []
    facts = dry_run.diff["facts"]
    return identify_names(Risk.DELETED_OBJECTS, facts["removed_objects"], facts["removed"])


def find_in_diff(context: ChangeContext, gates: Sequence[GateFinding]) -> Iterator[Reason]:
    if not (diff := context.target.dry_run.diff if context.target.dry_run else {}):
        return
    facts = diff["facts"]
    if facts["removed"]:
        yield Risk.DELETED_OBJECTS(
            "This change deletes {count} object{count:plural} from the cluster.",
            count=facts["removed"],
        ).serious(_find_deleted_objects(context, gates))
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
        for warning in context.change_request.target_warnings.risks:
            yield Risk.DRY_RUN("{warning}", warning=warning)
