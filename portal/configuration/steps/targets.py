"""Deployment targets and their workload bindings."""

from functools import partial
from typing import Any

from catalog.errors import InvalidState
from catalog.models import Artifact, Environment, User
from catalog.protection.errors import ApprovalRequired
from deployments.actions.add_binding import BindingSpec, add_binding
from deployments.actions.remove_binding import remove_binding
from deployments.actions.set_target import TargetSpec, set_target
from deployments.executors.kubernetes.workloads import WORKLOADS
from deployments.executors.registry import get_executor_by_kind
from deployments.models import Cluster, ModelBinding, Target, WorkloadBinding
from deployments.protection.targets import describe_target
from portal.configuration.credentials import REDACTED, is_redacted, restore
from portal.configuration.run import Change, Run
from portal.configuration.schema import Entry
from portal.configuration.state import ProjectState, describe_binding, without_empty

_COMMON_BINDING_KEYS = ("artifact", "workload", "workload_kind", "replicas", "adopt")


def apply_target(
    run: Run, state: ProjectState, project: Entry, environment: Environment, entry: Entry
) -> None:
    """Set the target, and then its bindings."""
    target = state.targets.get(environment.pk)
    label = f"{state.project.slug}/{environment.name}"
    stored = describe_target(target)
    wanted = _build_settings(run, entry, stored)
    is_waiting = False
    if wanted != stored:
        change = Change(
            "update" if target else "create", "target", label, entry.path, stored, wanted
        )
        is_set = _set(run, change, environment, wanted)
        is_waiting = change.status != "immediate"
        if not (is_set or is_waiting):
            return
    if "bindings" in entry.children:
        _Bindings(run, state, project, environment, is_waiting=is_waiting).apply(entry, target)


def _build_settings(run: Run, entry: Entry, stored: dict[str, Any]) -> dict[str, Any]:
    """Omitted settings keep their stored values, unless the executor changes or the run prunes."""
    executor = get_executor_by_kind(entry["executor"])
    keys = ["executor", *(field.name for field in executor.fields), "timeout_seconds"]
    for key in without_empty(entry.values).keys() - set(keys):
        run.source.reject((*entry.path, key), f"The executor {executor.kind} does not use {key}.")
    values = {key: restore(value, stored.get(key)) for key, value in entry.pick(*keys).items()}
    is_kept = stored.get("executor") == executor.kind and not run.prune
    defaults = {"timeout_seconds": executor.usual_seconds}
    merged = defaults | (stored if is_kept else {}) | values
    return without_empty({key: merged.get(key) for key in keys if merged.get(key) is not False})


def _set(run: Run, change: Change, environment: Environment, wanted: dict[str, Any]) -> bool:
    fields = dict(wanted)
    if is_redacted(wanted):
        run.defer(
            change,
            f"No stored value matches {REDACTED}. Enter the full URL in the environment's settings.",
        )
        return False
    for key in sorted(wanted.keys() & {"cluster", "reconciler_cluster"}):
        fields[key] = run.find(Cluster.objects.all(), "name", wanted[key], (*change.path, key))
        if fields[key] is None:
            return False
    return bool(
        run.perform(change, partial(set_target, environment, TargetSpec(**fields), by=run.user))
    )


class _Bindings:
    """The bindings of one target. No action edits a binding, so a changed one is replaced."""

    def __init__(
        self,
        run: Run,
        state: ProjectState,
        project: Entry,
        environment: Environment,
        *,
        is_waiting: bool,
    ) -> None:
        self.run, self.state, self.project, self.environment = run, state, project, environment
        self.is_waiting = is_waiting

    def apply(self, target_entry: Entry, target: Target | None) -> None:
        """Add, replace and remove bindings."""
        rows = target.get_all_bindings() if target else ()
        stored = {(row.workload, row.container, getattr(row, "env_var", "")): row for row in rows}
        listed = {
            (
                entry["workload"],
                entry.values.get("container", ""),
                entry.values.get("env_var", ""),
            ): entry
            for entry in target_entry.get_children("bindings")
        }
        path = (*target_entry.path, "bindings")
        for key, row in stored.items():
            name = self._name(*key)
            if key not in listed and self.run.should_remove(path, f"The binding {name}"):
                before = describe_binding(row.artifact_name, row)
                action = partial(remove_binding, self.environment, row.pk, by=self.run.user)
                self._perform(Change("remove", "binding", name, path, before), action)
        for key, entry in listed.items():
            self._apply_binding(entry, self._name(*key), stored.get(key))

    def _apply_binding(
        self, entry: Entry, name: str, row: WorkloadBinding | ModelBinding | None
    ) -> None:
        spec = BindingSpec(
            **{key: value for key, value in entry.values.items() if key != "artifact"}
        )
        columns = ModelBinding.SETTINGS if spec.env_var else WORKLOADS[spec.workload_kind].columns
        for key in without_empty(entry.values).keys() - {*_COMMON_BINDING_KEYS, *columns}:
            self.run.source.reject((*entry.path, key), f"{spec.workload_kind} does not use {key}.")
        before = describe_binding(row.artifact_name, row) if row else {}
        artifact_name = self.state.resolve_artifact_name(entry["artifact"])
        after = describe_binding(artifact_name, spec)
        if before == after:
            return
        artifact = self.state.artifacts.get(artifact_name)
        if artifact is None:
            message = f"The project has no artifact {entry['artifact']!r}. Add it under artifacts."
            declared = self.project.children.get("artifacts", [])
            self.run.reject_reference(
                (*entry.path, "artifact"), message, declared, "name", entry["artifact"]
            )
            return
        change = Change("update" if row else "create", "binding", name, entry.path, before, after)
        self._perform(change, partial(_bind, self.environment, row, artifact, spec, self.run.user))
        if row and change.status == "needs_approval":
            change.note = "The proposal removes the old binding. Apply again after its approval."

    def _perform(self, change: Change, action: partial[Any]) -> None:
        if self.is_waiting:
            self.run.defer(change, "Apply again after the target has changed.")
        else:
            self.run.perform(change, action)

    def _name(self, *location: str) -> str:
        parts = (self.state.project.slug, self.environment.name, *location)
        return "/".join(filter(None, parts))


def _bind(
    environment: Environment,
    old: WorkloadBinding | ModelBinding | None,
    artifact: Artifact,
    spec: BindingSpec,
    by: User,
) -> None:
    if old is None:
        add_binding(environment, artifact, spec, by=by)
        return
    remove_binding(environment, old.pk, by=by)
    try:
        add_binding(environment, artifact, spec, by=by)
    except ApprovalRequired:
        raise InvalidState(
            "The new binding needs a second person, and can be proposed only after the current one "
            "is removed. Apply the file without it and with --prune, then add it again."
        ) from None
