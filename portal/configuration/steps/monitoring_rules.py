"""An environment's monitoring rules. A listed rule is replaced as a whole."""

from dataclasses import replace
from functools import partial

from catalog.models import Environment
from integrations.monitoring.actions.rules import create_rule, remove_rule, update_rule
from integrations.monitoring.spec import RuleSpec
from portal.configuration.run import Change, Run
from portal.configuration.schema import Entry
from portal.configuration.state import ProjectState

_TYPE = "monitoring rule"


def apply_monitoring_rules(
    run: Run, state: ProjectState, environment: Environment, parent: Entry
) -> None:
    """Create, update and remove rules, if the file has the key."""
    if "monitoring_rules" not in parent.children:
        return
    stored = {rule.name: rule for rule in state.monitoring_rules.get(environment.pk, ())}
    prefix = f"{environment.project.slug}/{environment.name}/"
    for entry in parent.get_children("monitoring_rules"):
        spec, rule = RuleSpec(**entry.values), stored.pop(entry["name"], None)
        label = prefix + spec.name
        if run.source.has_errors_in(entry.path):
            continue
        spec = replace(spec, artifact=state.resolve_artifact_name(spec.artifact))
        if rule is None:
            change = Change("create", _TYPE, label, entry.path, after=spec.settings)
            run.perform(change, partial(create_rule, environment, spec, by=run.user))
        elif (before := RuleSpec.from_rule(rule)) != spec:
            change = Change("update", _TYPE, label, entry.path, before.settings, spec.settings)
            run.perform(change, partial(update_rule, rule, spec, by=run.user))
    path = (*parent.path, "monitoring_rules")
    for name, rule in stored.items():
        if run.should_remove(path, f"The {_TYPE} {prefix}{name}"):
            change = Change("remove", _TYPE, prefix + name, path, RuleSpec.from_rule(rule).settings)
            run.perform(change, partial(remove_rule, rule, by=run.user))
