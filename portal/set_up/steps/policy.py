"""What must hold before a release goes on, and who signs."""

from collections import Counter
from collections.abc import Iterable, Mapping
from itertools import pairwise
from typing import Any, Final

from django import forms

from catalog.models import ArtifactKind, Environment, Tier
from catalog.permissions import Permission, PortalPermission, allowed_portal
from portal.set_up.promotion_order import get_base_name, get_predecessors, require_predecessor
from portal.set_up.situation import Situation
from portal.set_up.step import Progress, Step
from releases.actions.activate_policy import activate_policy
from releases.models import PolicyActivation, PolicyVersion
from releases.policy_document import Policy
from releases.policy_document.in_words import in_short
from releases.policy_presets import known_presets, policy_from


class PolicyForm(forms.Form):
    """One policy for each environment."""

    def __init__(self, here: Situation, data: Any = None) -> None:
        super().__init__(data)
        offered = {version.policy.name: version for version in PolicyVersion.objects.offered()}
        for index, each in enumerate(here.environments):
            if not here.permissions.may(Permission.ACTIVATE_POLICY, each.pk):
                continue
            holds = each.pk in here.policies
            earlier = here.environments[:index]
            usable = _filter_usable(offered, earlier)
            self.fields[f"in_{each.pk}"] = forms.ChoiceField(
                label=each.name,
                choices=[
                    ("", "As it is" if holds else "Choose a policy"),
                    *_choices(usable.values(), here),
                ],
                initial="" if holds else _usual(each, usable, offered),
                help_text=f"A release must be deployed to {earlier[-1].name} first."
                if earlier
                else "",
                required=not holds,
            )


class PolicyStep(Step):
    """A published policy, or one to start with."""

    name = "policy"
    position = 20
    title = "Policy"
    lead = (
        "What must hold before a release goes there, and who signs. It can be changed at any time."
    )
    submit_label = "Put in force"
    needs = Permission.ACTIVATE_POLICY

    def standing(self, here: Situation) -> Progress:
        """Done when one holds everywhere."""
        says = [
            _describe(environment, here.policies[environment.pk].policy_version, previous)
            for previous, environment in pairwise([None, *here.environments])
            if environment and environment.pk in here.policies
        ]
        if here.environments and not says and not _choices(PolicyVersion.objects.offered(), here):
            says = ["No policy is published yet. Somebody who may edit policies begins with one."]
            return Progress(says=says)
        return Progress(0 < len(here.environments) == len(says), says)

    def form(self, here: Situation, data: Any = None) -> forms.Form | None:
        """Offer what others use in such a place first."""
        return PolicyForm(here, data) if here.environments else None

    def act(self, here: Situation, fields: dict[str, Any]) -> str:
        """Put them in force."""
        for index, each in enumerate(here.environments):
            kind, _, chosen = fields.get(f"in_{each.pk}", "").partition(":")
            if not kind:
                continue
            version = (
                PolicyVersion.objects.offered().get(pk=chosen)
                if kind == "version"
                else policy_from(chosen, by=here.caller)
            )
            if index:
                version = require_predecessor(version, here.environments[index - 1], by=here.caller)
            activate_policy(each, version, by=here.caller)
        return "The policies are in force."


def _describe(
    environment: Environment, version: PolicyVersion, previous: Environment | None
) -> str:
    text = f"{environment.name}: {_in_short(version)}"
    if previous is None or set(previous.names) & set(get_predecessors(version)):
        return text
    return (
        f"{text}. Releases can skip {previous.name}; choose the policy again to enforce the order."
    )


def _filter_usable(
    offered: Mapping[str, PolicyVersion], earlier: Iterable[Environment]
) -> dict[str, PolicyVersion]:
    """Leave out the wizard's variants, and policies that require an environment that is not earlier."""
    names = {name for environment in earlier for name in environment.names}
    return {
        name: version
        for name, version in offered.items()
        if set(get_predecessors(version)) <= names
        and (get_base_name(version) == name or get_base_name(version) not in offered)
    }


def _choices(offered: Iterable[PolicyVersion], here: Situation) -> list[tuple[str, str]]:
    by_title = sorted(offered, key=lambda each: each.policy.title)
    found = [(f"version:{each.pk}", _in_short(each)) for each in by_title]
    if allowed_portal(here.caller, PortalPermission.EDIT_POLICIES):
        found += [
            (f"preset:{name}", f"New: {each['title']} ({_asks(each['document'])})")
            for name, each in known_presets().items()
        ]
    return found


def _in_short(version: PolicyVersion) -> str:
    return f"{version.policy.title} ({_asks(version.document)})"


def _asks(document: Mapping[str, Any]) -> str:
    """Return how much it asks of an image, which is what most pipelines build."""
    return f"asks for {in_short(Policy.from_document(document), ArtifactKind.IMAGE)}"


def _usual(
    environment: Environment,
    usable: Mapping[str, PolicyVersion],
    offered: Mapping[str, PolicyVersion],
) -> str:
    """Preselect the policy most used in this tier. For production, never one without approvers."""
    is_production = environment.tier == Tier.PRODUCTION
    allowed = {
        name: version
        for name, version in usable.items()
        if not is_production or Policy.from_document(version.document).approvals
    }
    alike = PolicyActivation.objects.filter(ended_at=None, environment__tier=environment.tier)
    used = alike.order_by("policy_version").values_list("policy_version__policy__name", flat=True)
    names = (name if name in usable else get_base_name(offered[name]) for name in used)
    counted = [allowed[name] for name, _ in Counter(names).most_common() if name in allowed]
    if counted:  # of several, the one that was there first
        return f"version:{next(filter(_is_for_images, counted), counted[0]).pk}"
    preset = "small-team" if is_production else "nobody-signs"
    if preset in offered:  # it may have been edited since it was created
        return f"version:{allowed[preset].pk}" if preset in allowed else ""
    return f"preset:{preset}"


def _is_for_images(version: PolicyVersion) -> bool:
    """Return whether none of its gates is about other things only, such as models."""
    kinds = (gate.applies_to.kinds for gate in Policy.from_document(version.document).gates)
    return all(not each or ArtifactKind.IMAGE in each for each in kinds)


STEP: Final = PolicyStep()
