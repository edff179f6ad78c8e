"""Where releases go, and how the portal reaches it."""

import re
from typing import Any, Final

from django import forms

from catalog.actions.create_environment import create_environment
from catalog.forms.belonging import belongs_to
from catalog.models import Environment, Tier
from deployments.actions.ask_target import ask_target
from deployments.actions.set_target import TargetSpec, set_target
from deployments.executors.fields import PLAIN_TEXT
from deployments.executors.registry import executor_of
from deployments.models import Cluster, TargetAnswer
from portal.set_up.situation import Situation
from portal.set_up.step import Progress, Step

BY_HAND: Final = "manual"
MAX_ENVIRONMENTS: Final = 50
_TIERS: Final = {
    r"\b(pre|non)-?pro?d": Tier.STAGING,
    r"\b(prod|prd|live)": Tier.PRODUCTION,
    r"\b(test|qa)": Tier.TESTING,
    r"\bdev": Tier.DEVELOPMENT,
    r"\b(stag|uat)": Tier.STAGING,
}
"""The tier that a word in a name suggests; the first match wins."""


class EnvironmentsForm(forms.Form):
    """All environments at once."""

    names = forms.CharField(
        label="Environments",
        initial="staging, production",
        help_text="In promotion order: a release must be deployed to each before the next.",
        widget=forms.TextInput(attrs=PLAIN_TEXT),
    )
    reached = forms.ChoiceField(label="Who puts a release there")
    namespace = forms.CharField(
        label="Namespaces",
        required=False,
        max_length=63,
        help_text="* is the environment's name. A missing one is created if the cluster lets the portal.",
        widget=forms.TextInput(attrs=PLAIN_TEXT),
    )

    def __init__(self, here: Situation, data: Any = None) -> None:
        initial = {"namespace": f"{here.project.slug}-*"}
        if here.environments:
            initial["names"] = ", ".join(each.name for each in here.environments)
        super().__init__(data, initial=initial)
        clusters = {str(each.pk): f"The cluster {each.name}" for each in Cluster.objects.all()}
        by_hand = (BY_HAND, "People, by hand: they say how it went")
        reached = self.fields["reached"]
        if isinstance(reached, forms.ChoiceField):
            reached.choices = [*clusters.items(), by_hand]
        belongs_to(self.fields["namespace"], "reached", clusters, is_needed=True)
        self.existing = [environment.name for environment in here.environments]
        new = [name for name in _split(self["names"].value() or "") if name not in self.existing]
        for name in new[:MAX_ENVIRONMENTS]:
            self._add_tier_field(name)
        self.order_fields(["names", *(f"tier_{name}" for name in new)])

    def _add_tier_field(self, name: str) -> None:
        """Ask for the tier. Only an unambiguous name is enough on its own: a wrong tier escapes rules."""
        key, suggested = f"tier_{name}", tier_of(name)
        is_certain = suggested in (Tier.PRODUCTION, name)
        self.fields[key] = forms.ChoiceField(
            label=f"Tier of {name}",
            choices=[("", "Choose a tier"), *Tier.choices],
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
        names = _split(self.cleaned_data["names"])
        if not names:
            raise forms.ValidationError("Name at least one environment.")
        if len(names) > MAX_ENVIRONMENTS:
            raise forms.ValidationError(f"Name at most {MAX_ENVIRONMENTS} environments at a time.")
        resulting = list(dict.fromkeys([*self.existing, *names]))
        if names != [name for name in resulting if name in names]:
            raise forms.ValidationError(
                f"The promotion order is {', '.join(self.existing)}. Add new environments at the end, "
                "or change the order in an environment's settings."
            )
        return names


class Environments(Step):
    """Environments with their targets, tested."""

    name = "environments"
    position = 10
    title = "Environments"
    lead = "The places a release is put, one after the other."
    submit_label = "Set them up"

    def standing(self, here: Situation) -> Progress:
        """Done when the portal can work in each."""
        if not here.environments:
            return Progress()
        says, is_ready, waits = [], True, False
        for each in here.environments:
            target = getattr(each, "target", None)
            test = getattr(target, "last_test", None)
            name = f"{each.name} (tier {each.tier})"
            if target is None:
                is_ready = False
                says.append(f"{name}: nobody has said how it is reached.")
            elif test is not None and test.result != TargetAnswer.READY:
                is_ready = False
                waits = waits or test.result == TargetAnswer.WAITING
                says.append(f"{name}: {test.sentence or 'is being tested …'}")
            else:
                served = f"is served {executor_of(target).adverb}."
                says.append(f"{name}: {test.sentence if test else served}")
        return Progress(is_ready, says, waits=waits)

    def form(self, here: Situation, data: Any = None) -> forms.Form:
        """All of it has a usual value."""
        return EnvironmentsForm(here, data)

    def act(self, here: Situation, fields: dict[str, Any]) -> str:
        """Create what is missing; what is reached already stays as it is."""
        there = {each.name: each for each in here.environments}
        for name in fields["names"]:
            environment = there.get(name) or create_environment(
                here.project,
                name=name,
                tier=fields[f"tier_{name}"],
                protect_after_setup=True,
                by=here.caller,
            )
            if not _is_reached(environment):
                _reach(environment, fields, here)
        return "The environments are there, and how they are reached is being tested."


def tier_of(name: str) -> Tier | None:
    """Return the tier that a name suggests, if any."""
    return next((tier for word, tier in _TIERS.items() if re.search(word, name)), None)


def _split(names: str) -> list[str]:
    return list(dict.fromkeys(name for part in names.split(",") if (name := part.strip())))


def _is_reached(environment: Environment) -> bool:
    target = getattr(environment, "target", None)
    test = getattr(target, "last_test", None)
    return target is not None and (test is None or test.result == TargetAnswer.READY)


def _reach(environment: Environment, fields: dict[str, Any], here: Situation) -> None:
    if fields["reached"] == BY_HAND:
        set_target(environment, TargetSpec(executor=BY_HAND), by=here.caller)
        return
    namespace = fields["namespace"].replace("*", environment.name)
    cluster = Cluster.objects.get(pk=fields["reached"])
    spec = TargetSpec(executor="kubernetes", cluster=cluster, namespace=namespace)
    set_target(environment, spec, by=here.caller)
    ask_target(environment, prepare=True, by=here.caller)


STEP: Final = Environments()
