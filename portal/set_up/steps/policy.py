"""What must hold before a release goes on, and who signs."""

from collections import Counter
from collections.abc import Iterable, Mapping
from typing import Any, Final

from django import forms

from catalog.models import ArtifactKind, Environment, Tier
from catalog.permissions import Permission, PortalPermission, allowed_portal
from portal.set_up.situation import Situation
from portal.set_up.step import Progress, Step
from releases.actions.activate_policy import activate_policy
from releases.models import PolicyActivation, PolicyVersion
from releases.policy_document import Policy
from releases.policy_document.in_words import in_short
from releases.policy_presets import known_presets, policy_from

_USUAL: Final = {Tier.PRODUCTION: "small-team"}
"""Where no other project shows the way; elsewhere nobody signs."""


class PolicyForm(forms.Form):
    """One policy for each environment."""

    def __init__(self, here: Situation, data: Any = None) -> None:
        super().__init__(data)
        offered = {each.policy_id: each for each in PolicyVersion.objects.offered()}
        choices = _choices(offered.values(), here)
        for each in here.environments:
            if not here.permissions.may(Permission.ACTIVATE_POLICY, each.pk):
                continue
            holds = each.pk in here.policies
            self.fields[f"in_{each.pk}"] = forms.ChoiceField(
                label=each.name,
                choices=[("", "As it is" if holds else "Choose a policy"), *choices],
                initial="" if holds else _usual(each, offered),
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
            f"{each.name}: {_in_short(here.policies[each.pk].policy_version)}"
            for each in here.environments
            if each.pk in here.policies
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
        for each in here.environments:
            kind, _, chosen = fields.get(f"in_{each.pk}", "").partition(":")
            if not kind:
                continue
            version = (
                PolicyVersion.objects.offered().get(pk=chosen)
                if kind == "version"
                else policy_from(chosen, by=here.caller)
            )
            activate_policy(each, version, by=here.caller)
        return "The policies are in force."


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


def _usual(environment: Environment, offered: Mapping[int, PolicyVersion]) -> str:
    """Return the newest version of the policy that most places of that kind have, for images if possible."""
    alike = PolicyActivation.objects.filter(ended_at=None, environment__tier=environment.tier)
    used = alike.order_by("policy_version").values_list("policy_version__policy", flat=True)
    counted = [offered[policy] for policy, _ in Counter(used).most_common()]
    if counted:  # of several, the one that was there first
        return f"version:{next(filter(_is_for_images, counted), counted[0]).pk}"
    return f"preset:{_USUAL.get(Tier(environment.tier), 'nobody-signs')}"


def _is_for_images(version: PolicyVersion) -> bool:
    """Return whether none of its gates is about other things only, such as models."""
    kinds = (gate.applies_to.kinds for gate in Policy.from_document(version.document).gates)
    return all(not each or ArtifactKind.IMAGE in each for each in kinds)


STEP: Final = PolicyStep()
