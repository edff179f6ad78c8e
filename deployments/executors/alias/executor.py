"""The executor for environments whose clients load models and prompts by an MLflow alias."""

from collections.abc import Mapping, Sequence
from datetime import timedelta
from typing import Any, Final

from catalog.models import ArtifactVersion
from deployments.errors import InvalidTarget
from deployments.executors.alias import decisions, registry_calls
from deployments.executors.destinations import Destination
from deployments.executors.fields import TargetField
from deployments.executors.pointer import PointerExecutor
from deployments.executors.port import (
    Document,
    Done,
    PermanentError,
    PlannedStep,
    Pointer,
    PointerState,
    Tested,
    TransientError,
)
from deployments.executors.work import Work
from deployments.models import DeploymentStep, Target
from models_registry.integrity import check_files
from models_registry.models import ModelVersion, RegisteredModel
from models_registry.models.alias import ALIAS_EXECUTOR, ALIAS_PATTERN, ALIAS_VALIDATOR
from models_registry.sync import alias_targets
from models_registry.sync.aliases import (
    get_alias_if_needed,
    get_environment_alias,
)
from models_registry.sync.shared_aliases import describe_shared_alias, lock_aliases
from releases.models import ChangeRequest

_RETRY_INTERVAL: Final = timedelta(seconds=15)
_MAX_CHECK_AGE: Final = timedelta(minutes=1)

ALIAS_FIELD: Final = TargetField(
    name="alias",
    label="Alias",
    help="the alias that clients load, such as champion. If empty, the environment's model alias. "
    "Moving it does not update a Databricks serving endpoint.",
    longest=100,
    for_clients="The MLflow alias that the `alias` executor moves.",
)


class AliasExecutor(PointerExecutor):
    """Moves the environment's alias on the models and prompts in the project's MLflow registries.

    MLflow cannot compare and set an alias, so a move by someone else between the last read and the
    write is overwritten.
    """

    kind = ALIAS_EXECUTOR
    title = "MLflow alias"
    help = "moves a model or prompt alias; no cluster needed"
    adverb = "by moving an alias"
    position = 27
    fields = (ALIAS_FIELD,)
    is_testable = True
    deployed_kinds = ("model", "prompt")
    undeployable_hint = (
        "It deploys only models and prompts imported from MLflow. Create a release without this "
        "artifact, or use a target that deploys it."
    )

    def check(self, target: Target) -> None:
        """Default to the environment's alias, and require one that no other environment uses."""
        lock_aliases(target.environment)
        alias = ALIAS_FIELD.of(target) or get_alias_if_needed(target.environment)
        ALIAS_FIELD.put(target, alias)
        if not alias:
            error = "Enter the alias that clients load, such as champion."
        elif not ALIAS_PATTERN.match(alias):
            error = str(ALIAS_VALIDATOR.message)
        else:
            error = alias_targets.describe_unusable_alias(target.environment, alias)
            error = error or describe_shared_alias(target.environment, alias)
        if error:
            raise InvalidTarget.for_field(ALIAS_FIELD.name, error)

    def after_save(self, target: Target) -> None:
        alias_targets.hand_alias_to_target(target.environment, ALIAS_FIELD.of(target))

    def destinations(self, target: Target) -> list[Destination]:
        """Return nothing: the alias is the environment's, which is compared for every executor."""
        return []

    def in_words(self, target: Target) -> str:
        return f"MLflow alias {ALIAS_FIELD.of(target)}"

    def signed(self, target: Target) -> Document:
        return {"alias": ALIAS_FIELD.of(target)}

    def signed_in_words(self, signed: Mapping[str, Any]) -> str:
        return f"MLflow alias {signed['alias']}, revision {signed['revision']}"

    def obstacles(self, versions: Sequence[ArtifactVersion], target: Target) -> list[str]:
        """Also reject versions that MLflow does not have, and an alias that is in use elsewhere."""
        environment, alias = target.environment, ALIAS_FIELD.of(target)
        obstacles = super().obstacles(versions, target)
        if shared := describe_shared_alias(environment, alias):
            obstacles.append(shared)
        elif get_environment_alias(environment) != alias:  # changed while it was retired
            obstacles.append("The environment's alias was changed. Save its target again.")
        return obstacles + alias_targets.find_version_obstacles(environment, alias, versions)

    def test(self, target: Target, *, prepare: bool = False) -> Tested:
        """Read the aliases. Only a managed service can tell whether the account may move them."""
        registries = alias_targets.get_alias_registries(target.environment)
        if not registries:
            raise PermanentError(
                "The project has no MLflow registry. Add one on its Models tab, and test again."
            )
        remarks = []
        for registry in registries.filter(is_active=True):
            remarks += registry_calls.check_connection(registry)
        count = sum(bool(state.value) for state in self.observe(target).values())
        summary = f"MLflow responded. Models and prompts with this alias: {count}."
        return Tested(" ".join([summary, *remarks]))

    def get_pointers(self, target: Target) -> list[Pointer]:
        models = alias_targets.get_alias_models(target.environment)
        return [_pointer(target, *names) for names in models.values_list("artifact__name", "name")]

    def read(self, target: Target, pointer: Pointer) -> PointerState:
        return registry_calls.read_alias(_get_model(target, pointer), ALIAS_FIELD.of(target))

    def observe(self, target: Target) -> dict[Pointer, PointerState]:
        """Read all aliases from each registry's list of models."""
        states = registry_calls.read_aliases(target.environment, ALIAS_FIELD.of(target))
        return {_pointer(target, artifact): state for artifact, state in states.items()}

    def prepare(
        self, work: Work, step: DeploymentStep, pointer: Pointer, version: ArtifactVersion
    ) -> str:
        """Compare the version's content with its digest. An unknown result never passes."""
        result = check_files(version, on_progress=work.keep)
        if result.is_different or (result.is_unknown and work.is_past_deadline):
            raise PermanentError(result.message)
        if result.is_unknown:
            work.suspend(step, f"Waiting to retry. {result.message}", interval=_RETRY_INTERVAL)
        imported = ModelVersion.objects.get(artifact_version=version)
        registry_calls.check_source(imported)
        return str(imported.number)

    def verify(
        self, work: Work, step: DeploymentStep, pointer: Pointer, version: ArtifactVersion
    ) -> None:
        """Compare the content again if an outage has delayed the move."""
        result = check_files(version, max_age=_MAX_CHECK_AGE, on_progress=work.keep)
        if not result.is_same:
            raise (PermanentError if result.is_different else TransientError)(result.message)

    def move(self, work: Work, pointer: Pointer, value: str, current: PointerState) -> None:
        model = _get_model(work.target, pointer)
        registry_calls.move_alias(model, ALIAS_FIELD.of(work.target), int(value) if value else None)

    def steps(self, change_request: ChangeRequest, target: Target) -> list[PlannedStep]:
        steps = super().steps(change_request, target)
        return [*steps, decisions.STEP] if steps else []

    def advance(self, work: Work) -> Done:
        done = super().advance(work)
        decisions.write_decisions(work, ALIAS_FIELD.of(work.target))
        return done


def _pointer(target: Target, artifact: str, model: str = "") -> Pointer:
    alias = ALIAS_FIELD.of(target)
    return Pointer("Alias", f"{artifact}@{alias}", artifact, f"{model or artifact}@{alias}")


def _get_model(target: Target, pointer: Pointer) -> RegisteredModel:
    return alias_targets.get_alias_models(target.environment).get(artifact__name=pointer.artifact)


EXECUTOR: Final = AliasExecutor()
