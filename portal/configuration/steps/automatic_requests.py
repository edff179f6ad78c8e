"""The models whose new versions a project requests automatically."""

from functools import partial

from portal.configuration.run import Change, Run
from portal.configuration.schema import Entry
from portal.configuration.state import ProjectState
from releases.actions.model_subscriptions import set_model_subscription

_TYPE = "automatic request"


def apply_automatic_requests(run: Run, state: ProjectState, project: Entry) -> None:
    """Turn the listed models on and, if asked to, the others off."""
    if "automatic_requests" not in project.children:
        return
    listed = set()
    for entry in project.get_children("automatic_requests"):
        name = state.resolve_artifact_name(entry["artifact"])
        listed.add(name)
        if not run.source.has_errors_in(entry.path):
            _turn_on(run, state, entry, name)
    path = (*project.path, "automatic_requests")
    for name in sorted(state.subscriptions.keys() - listed):
        label, pause = f"{state.project.slug}/{name}", state.subscriptions[name].pause_seconds
        if run.should_remove(path, f"The {_TYPE} for {label}"):
            change = Change("remove", _TYPE, label, path, {"pause_seconds": pause})
            action = partial(set_model_subscription, state.models[name], pause_seconds=pause)
            run.perform(change, partial(action, is_active=False, by=run.user))


def _turn_on(run: Run, state: ProjectState, entry: Entry, name: str) -> None:
    pause, current = entry.values.get("pause_seconds"), state.subscriptions.get(name)
    if current and current.pause_seconds == pause:
        return
    label = f"{state.project.slug}/{name}"
    change = Change("create", _TYPE, label, entry.path, after={"pause_seconds": pause})
    if current:
        change.action, change.before = "update", {"pause_seconds": current.pause_seconds}
    if name not in state.models:
        run.defer(change, f"No model named {name} is imported. Apply again after the next sync.")
        return
    action = partial(set_model_subscription, state.models[name], pause_seconds=pause)
    run.perform(change, partial(action, is_active=True, by=run.user))
