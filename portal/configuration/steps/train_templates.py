"""Release train templates. Their names are not unique, so they are matched by content first."""

from collections.abc import Sequence
from functools import partial
from typing import Any

from catalog.models import Environment, User
from deployments.trains.actions.create_template import TemplateStage, create_template
from deployments.trains.actions.templates import delete_template
from deployments.trains.models import TrainTemplate
from portal.configuration.run import Change, Run
from portal.configuration.schema import Entry
from portal.configuration.state import describe_stage, load_train_templates


def apply_train_templates(run: Run) -> None:
    """Create the listed templates. A changed one replaces the stored template of the same name."""
    entries = run.root.get_children("train_templates")
    if not entries:
        return
    in_use = Environment.objects.visible_to(run.user).in_use().select_related("project")
    environments = {f"{row.project.slug}/{name}": row for row in in_use for name in row.names}
    unmatched = load_train_templates(run.user)
    different = []
    for entry in entries:
        stages = [_read_stage(run, stage, environments) for stage in entry.get_children("stages")]
        if run.source.has_errors_in(entry.path):
            continue
        wanted = {"name": entry["name"], "stages": [describe_stage(*stage) for stage in stages]}
        if same := next((row for row, stored in unmatched.items() if stored == wanted), None):
            del unmatched[same]
        else:
            different.append((entry, stages, wanted))
    for entry, stages, wanted in different:
        old = next((row for row in unmatched if row.name == entry["name"]), None)
        before = _number_stages(unmatched.pop(old)) if old else {}
        change = Change(
            "update" if old else "create",
            "train template",
            entry["name"],
            entry.path,
            before,
            _number_stages(wanted),
        )
        run.perform(change, partial(_save, old, entry["name"], stages, run.user))


def get_named_projects(run: Run) -> set[str]:
    """Return the slugs of the projects that the listed templates deploy."""
    return {
        name.partition("/")[0]
        for entry in run.root.get_children("train_templates")
        for stage in entry.get_children("stages")
        for name in stage["environments"]
    }


def _read_stage(run: Run, stage: Entry, environments: dict[str, Environment]) -> TemplateStage:
    names = stage["environments"]
    for index, name in enumerate(names):
        if name not in environments:
            run.source.reject(
                (*stage.path, "environments", index),
                f"There is no environment {name!r} that you have access to. Use project/environment.",
            )
    found = [environments[name] for name in names if name in environments]
    return TemplateStage(found, stage.values.get("bake_seconds", 0))


def _number_stages(template: dict[str, Any]) -> dict[str, Any]:
    return {f"stage {number}": stage for number, stage in enumerate(template["stages"], 1)}


def _save(old: TrainTemplate | None, name: str, stages: Sequence[TemplateStage], by: User) -> None:
    if old:
        delete_template(old, by=by)
    create_template(name=name, stages=stages, by=by)
