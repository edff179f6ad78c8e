"""Where releases go, and how the portal reaches it."""

import re
from typing import Any, Final

from django import forms

from catalog.actions.create_environment import create_environment
from catalog.errors import InvalidInput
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
_TIERS: Final = {
    r"\b(pre|non)-?pro?d": Tier.STAGING,
    r"\b(prod|prd|live)": Tier.PRODUCTION,
    r"\b(test|qa)": Tier.TESTING,
    r"\bdev": Tier.DEVELOPMENT,
}
"""What a word in a name means, the first of these that is there; everything else is staging."""


class EnvironmentsForm(forms.Form):
    """All environments at once."""

    names = forms.CharField(
        label="Environments",
        initial="staging, production",
        help_text="In the order in which a release passes them.",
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
        names = [name for each in fields["names"].split(",") if (name := each.strip())]
        if not names:
            raise InvalidInput.of("names", "Name at least one environment.")
        for name in names:
            environment = there.get(name) or create_environment(
                here.project, name=name, tier=tier_of(name), by=here.caller
            )
            if not _is_reached(environment):
                _reach(environment, fields, here)
        return "The environments are there, and how they are reached is being tested."


def tier_of(name: str) -> Tier:
    """Return what kind of place a name means."""
    return next((tier for word, tier in _TIERS.items() if re.search(word, name)), Tier.STAGING)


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
