"""The executor of import requests. It reads the cluster and never writes to it."""

from collections.abc import Callable, Iterator, Mapping
from datetime import timedelta
from typing import Any, Final

from catalog.models import ArtifactKind
from deployments.audit_events import DeploymentEvent
from deployments.clients.configuration import Configuration
from deployments.executors.approved_configuration import ObjectKey, encrypt_configurations
from deployments.executors.kubernetes.clusters import get_cluster_client
from deployments.executors.live_workloads import list_live_workloads, translate_read_errors
from deployments.executors.port import Done, Executor, PermanentError, PlannedStep
from deployments.executors.registry import get_executor
from deployments.executors.watching import summarize_differences
from deployments.executors.work import Work
from deployments.live_state.imports import IMPORTED_SCOPE_KEY, get_scope
from deployments.models import StepType, Target
from deployments.observation.objects import format_location
from deployments.targets.importing.configuration import read_configurations
from deployments.targets.importing.inventory import Inventory, read_inventory
from deployments.targets.importing.model_versions import select_bound_models
from deployments.targets.importing.plan import find_scope_obstacle, get_key
from releases.models import ChangeRequest

_ADVICE: Final = "Withdraw this request if it is still open, and import the live state again."


class ImportExecutor(Executor):
    """Confirms that the approved digests still run. It is not a choice for a target."""

    kind = "import"

    def in_words(self, target: Target) -> str:
        return get_executor(target).in_words(target)

    def signed_in_words(self, signed: Mapping[str, Any]) -> str:
        raise NotImplementedError

    def allowed(self, target: Target) -> timedelta:
        return timedelta(seconds=self.usual_seconds)

    def dry_run(self, change_request: ChangeRequest, target: Target) -> str:
        """Compare the live state with the request."""
        _require_unchanged(change_request.imported or {}, target, lambda: None)
        return "The listed digests are running. The import changes nothing in the cluster."

    def steps(self, change_request: ChangeRequest, target: Target) -> list[PlannedStep]:
        """Compare in a plan step, because a failed verify step would start an automatic rollback."""
        return [
            PlannedStep(StepType.PLAN, "Compare the live state with the approved digests"),
            PlannedStep(StepType.VERIFY, "Bind the workloads"),
        ]

    def advance(self, work: Work) -> Done:
        """Compare in every turn, and record the bindings to store when the import succeeds."""
        imported = work.change_request.imported or {}
        containers, plan = imported["containers"], work.step(StepType.PLAN)
        work.require_clearance()
        work.begin(plan)
        running, configurations = _require_unchanged(imported, work.target, work.keep)
        work.done(plan, "The live state is unchanged.")
        work.start_verification()
        compared = {entry["artifact"] for entry in containers if get_key(entry) in running}
        artifacts = (imported["source"] or {}).get("artifacts", ())
        compared |= {entry["name"] for entry in artifacts if entry["kind"] != ArtifactKind.IMAGE}
        models = imported.get("models", ())
        # A pod may have loaded an alias before it last moved.
        compared |= {entry["artifact"] for entry in models if "aliases" not in entry}
        names = {entry["artifact"] for entry in (*containers, *models)}
        names |= {entry["name"] for entry in artifacts}
        summary = "The live state was imported without changes to the cluster"
        for step in work.open(StepType.VERIFY):
            work.done(
                step,
                f"{summary}.",
                event=DeploymentEvent.VERIFIED,
                keep_in_mind={
                    "artifacts": sorted(compared),
                    "uncompared": sorted(names - compared),
                    "bind": [[*get_key(entry), entry["artifact"]] for entry in containers],
                    "sidecars": imported["sidecars"],
                    IMPORTED_SCOPE_KEY: imported["scope"],
                    **encrypt_configurations(configurations),
                },
                workload=f"Namespace {work.target.namespace}",
                images=f"release {work.change_request.release.version}",
            )
        return Done(summary)

    def put_back(self, work: Work) -> list[str]:
        """Say that there is nothing to undo."""
        return ["Nothing was changed."]


IMPORT_EXECUTOR: Final = ImportExecutor()


def get_request_executor(change_request: ChangeRequest, target: Target) -> Executor:
    """Return the executor that dry-runs and deploys the request."""
    return IMPORT_EXECUTOR if change_request.imported else get_executor(target)


def _require_unchanged(
    imported: Mapping[str, Any], target: Target, heartbeat: Callable[[], None]
) -> tuple[set[tuple[str, str, str]], dict[ObjectKey, Configuration]]:
    """Return the containers whose digest the cluster confirms, and the approved configuration.

    Raises:
        PermanentError: the target or the live state differs from the request.
    """
    if (imported["scope"], imported["executor"]) != (get_scope(target), target.executor):
        raise PermanentError(f"The deployment target has changed. {_ADVICE}")
    if obstacle := find_scope_obstacle(target):
        raise PermanentError(obstacle)
    with translate_read_errors():
        cluster = get_cluster_client(target)
        workloads = list_live_workloads(cluster, target)
        configurations = read_configurations(cluster, target, workloads)
        inventory = read_inventory(cluster, target, workloads, configurations, heartbeat=heartbeat)
    if differences := list(_find_differences(imported, target, inventory)):
        raise PermanentError(
            f"The live state has changed. {summarize_differences(differences)} {_ADVICE}"
        )
    running = {
        get_key(entry)
        for entry in inventory["containers"]
        if not entry["is_idle"] or "@" in entry["image"]
    }
    approved = imported.get("configuration", {})
    return running, {
        key: item for key, item in configurations.items() if format_location(*key) in approved
    }


def _find_differences(
    imported: Mapping[str, Any], target: Target, inventory: Inventory
) -> Iterator[str]:
    """Compare the approved containers. One that has appeared since stays unbound and opens a finding."""
    live = {get_key(container): container for container in inventory["containers"]}
    bound = {
        (binding.workload_kind, binding.workload, binding.container): binding.artifact.name
        for binding in target.bindings.select_related("artifact")
    }
    for approved in imported["containers"]:
        key = get_key(approved)
        location, actual = f"{key[1]}/{key[2]}", live.get(key)
        if actual is None:
            yield f"{location} is not running, or is being updated."
        elif actual["image"] != approved["image"]:
            yield f"{location} is set to {actual['image']} instead of {approved['image']}."
        elif actual["digest"] not in {"", approved["digest"]}:
            yield f"{location} runs {actual['digest']} instead of {approved['digest']}."
        elif bound.get(key, approved["artifact"]) != approved["artifact"]:
            yield f"{location} was bound to {bound[key]}."
    yield from (
        f"The configuration of {location} has changed."
        for location, digest in imported.get("configuration", {}).items()
        if inventory["configuration"].get(location, digest) != digest
    )
    models = select_bound_models(target, inventory["models"])[0]
    yield from (
        f"{entry['label']} is no longer bound, or no workload names it."
        for entry in imported.get("models", ())
        if entry not in models
    )
    if _identify_source(imported["source"]) != _identify_source(inventory["source"]):
        yield f"Its source is now: {(inventory['source'] or {}).get('summary', 'unknown.')}"


def _identify_source(source: Mapping[str, Any] | None) -> object:
    if source is None:
        return None
    # The images follow from the rest.
    digests = [row["digest"] for row in source["artifacts"] if row["kind"] != ArtifactKind.IMAGE]
    return source["facts"], source["values_digest"], digests
