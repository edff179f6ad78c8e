"""Setup step: create environments and their deployment targets."""

import re
from typing import Any, Final

from django import forms

from catalog.actions.create_environment import create_environment
from catalog.actions.update_environment import update_environment
from catalog.forms.conditional_fields import show_field_when
from catalog.models import Environment, Tier
from catalog.permissions import is_administrator
from common.forms.lists import ListField
from deployments.actions.create_cluster import create_cluster
from deployments.actions.request_connection_test import request_connection_test
from deployments.actions.set_target import TargetSpec, set_target
from deployments.executors.fields import PLAIN_TEXT_ATTRS
from deployments.executors.registry import get_executor
from deployments.models import Cluster, ConnectionTestResult
from deployments.targets.cluster_access import list_usable_clusters
from deployments.targets.helm_releases import get_helm_releases
from deployments.views.clusters import NewClusterForm
from models_registry.models.alias import ALIAS_EXECUTOR, ALIAS_VALIDATOR
from models_registry.models.registry_kind import DEFAULT_KIND
from portal.setup.state import SetupState
from portal.setup.step import SetupStep, StepProgress
from releases.states import PIPELINE_EXECUTOR

MANUAL_EXECUTOR: Final = "manual"
NEW_CLUSTER: Final = "new-cluster"
_CLUSTER_FIELDS: Final = ("name", "credentials", "server")
MAX_ENVIRONMENTS: Final = 50
_TIER_PATTERNS: Final = {
    r"\b(pre|non)-?pro?d": Tier.STAGING,
    r"\b(prod|prd|live)": Tier.PRODUCTION,
    r"\b(test|qa)": Tier.TESTING,
    r"\bdev": Tier.DEVELOPMENT,
    r"\b(stag|uat)": Tier.STAGING,
}
"""Name patterns and the tier that each suggests. The first match wins."""


class EnvironmentsForm(forms.Form):
    """Create several environments at once."""

    names = ListField(
        label="Environments",
        required=True,
        error_messages={"required": "Enter at least one environment."},
        initial="staging, production",
        help_text="Comma-separated, in the order in which you deploy to them.",
    )
    reached = forms.ChoiceField(
        label="Deployed by",
        help_text="Your own pipeline, Gatehouse to a connected cluster, or a person. With your pipeline, "
        "add a snapshot job later, so that Gatehouse detects changes made outside it.",
    )
    report_only = forms.BooleanField(
        label="Start in report-only mode",
        required=False,
        help_text="Nothing is blocked and no approval is requested. Gatehouse records what "
        "it would have blocked, until you enforce.",
    )
    namespace = forms.CharField(
        label="Namespaces",
        required=False,
        max_length=63,
        help_text=(
            "* is replaced with the environment name. Missing namespaces are created if "
            "Gatehouse has permission."
        ),
        widget=forms.TextInput(attrs=PLAIN_TEXT_ATTRS),
    )

    def __init__(self, state: SetupState, data: Any = None) -> None:
        initial: dict[str, Any] = {
            "namespace": f"{state.project.slug}-*",
            "report_only": any(environment.report_only for environment in state.environments),
        }
        if state.environments:
            initial["names"] = ", ".join(environment.name for environment in state.environments)
        super().__init__(data, initial=initial)
        usable = (
            Cluster.objects.all()
            if is_administrator(state.caller)
            else list_usable_clusters(state.project)
        )
        clusters = {str(cluster.pk): f"Kubernetes cluster {cluster.name}" for cluster in usable}
        connections = self._add_connection_fields(state)
        manual_choice = (MANUAL_EXECUTOR, "Manual deployment")
        pipeline_choice = (PIPELINE_EXECUTOR, "Your pipeline (easiest)")
        target_field = self.fields["reached"]
        if isinstance(target_field, forms.ChoiceField):
            target_field.choices = [
                pipeline_choice,
                *clusters.items(),
                *connections.items(),
                manual_choice,
            ]
            has_pipeline = any(target.executor == PIPELINE_EXECUTOR for target in state.targets)
            target_field.initial = (
                PIPELINE_EXECUTOR
                if has_pipeline
                else next(
                    iter(clusters or connections.keys() & {ALIAS_EXECUTOR}), PIPELINE_EXECUTOR
                )
            )
        show_field_when(
            self.fields["namespace"], "reached", [*clusters, NEW_CLUSTER], is_needed=True
        )
        show_field_when(self.fields["report_only"], "reached", [PIPELINE_EXECUTOR])
        if state.has_builds:
            self.fields[
                "report_only"
            ].help_text = "Applies only to the environments that you add now."
        self.existing = [environment.name for environment in state.environments]
        new = [name for name in self._read_names() if name not in self.existing]
        for name in new[:MAX_ENVIRONMENTS]:
            self._add_tier_field(name)
        self.order_fields(["names", *(f"tier_{name}" for name in new)])

    def _read_names(self) -> list[str]:
        try:
            return list(self.fields["names"].to_python(self["names"].value()) or ())
        except forms.ValidationError:
            return []

    def _add_connection_fields(self, state: SetupState) -> dict[str, str]:
        """Return the choices that connect a new destination."""
        choices = {}
        if any(registry.kind == DEFAULT_KIND for registry in state.registries):
            choices[ALIAS_EXECUTOR] = "MLflow alias"
            self.fields["alias"] = forms.CharField(
                required=False,
                initial="champion",
                validators=[ALIAS_VALIDATOR],
                help_text="The alias of the last environment. The others use their names.",
            )
            show_field_when(self.fields["alias"], "reached", [ALIAS_EXECUTOR], is_needed=True)
        if is_administrator(state.caller):
            choices[NEW_CLUSTER] = "A new Kubernetes cluster"
            fields = NewClusterForm().fields
            fields["name"].label, fields["name"].required = "Cluster name", False
            for name in _CLUSTER_FIELDS:
                self.fields[name] = fields[name]
                show_field_when(fields[name], "reached", [NEW_CLUSTER], is_needed=name == "name")
        return choices

    def _add_tier_field(self, name: str) -> None:
        """Add a tier field. Only unambiguous names get a default, as a wrong tier bypasses rules."""
        key, suggested = f"tier_{name}", guess_tier(name)
        is_certain = suggested in (Tier.PRODUCTION, name)
        self.fields[key] = forms.ChoiceField(
            label=f"Tier of {name}",
            choices=[("", "Choose a tier"), *Tier.choices],
            widget=forms.HiddenInput if suggested == name else None,
            initial=suggested if is_certain else "",
            help_text=f"The name suggests {suggested}." if suggested and not is_certain else "",
            error_messages={
                "required": f"Choose the tier of {name}. Freezes and baseline policies depend on it."
            },
        )
        if self.is_bound and is_certain and key not in self.data:
            self.data = {**{field: self.data[field] for field in self.data}, key: suggested}

    def clean_names(self) -> list[str]:
        """Return the names, which must continue the existing promotion order."""
        names: list[str] = self.cleaned_data["names"]
        if len(names) > MAX_ENVIRONMENTS:
            raise forms.ValidationError(f"Enter at most {MAX_ENVIRONMENTS} environments at a time.")
        resulting = list(dict.fromkeys([*self.existing, *names]))
        if names != [name for name in resulting if name in names]:
            raise forms.ValidationError(
                f"The promotion order is {', '.join(self.existing)}. Add new environments at the end, "
                "or change the order in an environment's settings."
            )
        return names


class EnvironmentsStep(SetupStep):
    name = "environments"
    position = 10
    title = "Environments"
    lead = "Name the environments that you deploy this service to."
    submit_label = "Save environments"

    def get_progress(self, state: SetupState) -> StepProgress:
        """Complete when every environment has a working deployment target."""
        if not state.environments:
            return StepProgress()
        messages, is_ready, is_pending = [], True, False
        for environment in state.environments:
            target = getattr(environment, "target", None)
            test = getattr(target, "last_test", None)
            tier = "" if environment.tier == environment.name else f" (tier {environment.tier})"
            name = f"{environment.name}{tier}"
            if target is None:
                is_ready = False
                messages.append(f"{name}: choose who deploys to it.")
            elif test is not None and test.result != ConnectionTestResult.READY:
                is_ready = False
                is_pending = is_pending or test.result == ConnectionTestResult.WAITING
                messages.append(f"{name}: {test.sentence or 'testing the connection…'}")
            elif target in state.helm_targets and get_helm_releases(target):
                messages.append(f"{name}: connected. Helm manages its workloads.")
            else:
                mode = ", in report-only mode" if environment.report_only else ""
                description = f"deployed {get_executor(target).adverb}{mode}."
                messages.append(f"{name}: {test.sentence if test else description}")
        return StepProgress(is_ready, messages, is_pending=is_pending)

    def get_form(self, state: SetupState, data: Any = None) -> forms.Form:
        return EnvironmentsForm(state, data)

    def submit(self, state: SetupState, fields: dict[str, Any]) -> str:
        """Create missing environments and targets. Working targets are left unchanged."""
        existing = {environment.name: environment for environment in state.environments}
        if fields["reached"] == NEW_CLUSTER:
            values = {name: fields[name] for name in _CLUSTER_FIELDS}
            cluster = Cluster.objects.filter(**values).first() or create_cluster(
                **values, projects=[state.project] if values["credentials"] else [], by=state.caller
            )
            fields["reached"] = cluster.pk
        modes = []
        for name in fields["names"]:
            environment = existing.get(name) or create_environment(
                state.project,
                name=name,
                tier=fields[f"tier_{name}"],
                protect_after_setup=True,
                by=state.caller,
            )
            if not _has_working_target(environment):
                _configure_target(environment, fields, state)
            # Once the pipeline runs, the mode changes on the readiness page, which explains the effect.
            may_change = fields["reached"] == PIPELINE_EXECUTOR and not (
                name in existing and state.has_builds
            )
            if may_change and environment.report_only != fields["report_only"]:
                modes.append(environment)
        # Production first, so that a rule that forbids the mode there leaves the others unchanged.
        for environment in reversed(modes):
            update_environment(environment, report_only=fields["report_only"], by=state.caller)
        if fields["reached"] in (PIPELINE_EXECUTOR, MANUAL_EXECUTOR):
            return "Environments saved."
        return "Environments saved. Connection tests are running."


def guess_tier(name: str) -> Tier | None:
    """Return the tier that a name suggests, if any."""
    return next(
        (tier for pattern, tier in _TIER_PATTERNS.items() if re.search(pattern, name)), None
    )


def _has_working_target(environment: Environment) -> bool:
    target = getattr(environment, "target", None)
    test = getattr(target, "last_test", None)
    return target is not None and (test is None or test.result == ConnectionTestResult.READY)


def _configure_target(environment: Environment, fields: dict[str, Any], state: SetupState) -> None:
    if fields["reached"] in (PIPELINE_EXECUTOR, MANUAL_EXECUTOR):
        set_target(environment, TargetSpec(executor=fields["reached"]), by=state.caller)
        return
    if fields["reached"] == ALIAS_EXECUTOR:
        alias = fields["alias"] if environment.name == fields["names"][-1] else environment.name
        set_target(environment, TargetSpec(executor=ALIAS_EXECUTOR, alias=alias), by=state.caller)
        return
    namespace = fields["namespace"].replace("*", environment.name)
    cluster = Cluster.objects.get(pk=fields["reached"])
    spec = TargetSpec(executor="kubernetes", cluster=cluster, namespace=namespace)
    current = getattr(environment, "target", None)
    place = current and (current.executor, current.cluster, current.namespace)
    if place != ("helm", cluster, namespace):
        set_target(environment, spec, by=state.caller)
    request_connection_test(environment, prepare=True, by=state.caller)


STEP: Final = EnvironmentsStep()
