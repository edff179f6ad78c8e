"""Setup step: deploy with Helm where Helm has installed the service."""

from collections.abc import Iterator
from functools import partial
from typing import Any, Final
from urllib.parse import urlsplit

from django import forms
from django.urls import reverse

from catalog.artifacts.registries import find_registry, get_registries
from catalog.errors import InvalidState
from catalog.protection.proposal_context import review_together
from catalog.secrets.fields import CredentialField
from catalog.secrets.form_page import offer_secrets
from common.forms.outdated import reject_if_outdated
from deployments.actions.set_target import TargetSpec, set_target
from deployments.executors.fields import PLAIN_TEXT_ATTRS
from deployments.executors.helm.fields import CHART_SOURCE_FIELD, RELEASE_FIELD
from deployments.models import Target
from deployments.targets.helm_releases import InstalledRelease, get_helm_releases
from deployments.targets.model_offers import parse_model_offer
from portal.setup.model_references import Reference, build_references_field, merge_model_values
from portal.setup.state import SetupState
from portal.setup.step import SetupStep, StepProgress
from portal.setup.writes import Write, apply_writes
from releases.actions.set_oci_registry import set_oci_registry


class HelmForm(forms.Form):
    """Choose each environment's release, where its chart comes from, and the values that name models."""

    chart_source = forms.CharField(
        label=CHART_SOURCE_FIELD.label,
        required=False,
        max_length=CHART_SOURCE_FIELD.longest,
        help_text="Helm does not record it. Enter the URL without a version, such as "
        "oci://registry.example.com/charts/shop or https://charts.example.com/shop. Without it, "
        "nothing can be imported, and your first release must contain the chart.",
        widget=forms.TextInput(attrs=PLAIN_TEXT_ATTRS),
    )
    username = forms.CharField(
        label="Registry username",
        max_length=200,
        required=False,
        help_text="Only for a private chart.",
        widget=forms.TextInput(attrs=PLAIN_TEXT_ATTRS),
    )
    secret = CredentialField(label="Password or token", purpose="oci-registry", required=False)
    is_plain_http = forms.BooleanField(label="The OCI registry uses plain HTTP", required=False)

    def __init__(self, state: SetupState, data: Any = None) -> None:
        sources = filter(None, map(CHART_SOURCE_FIELD.of, state.helm_targets))
        super().__init__(data, auto_id="helm_%s", initial={"chart_source": next(sources, "")})
        self.references: dict[str, Reference] = {}
        self.releases: dict[str, str] = {}
        for target in state.helm_targets:
            self._add_release_field(target, get_helm_releases(target))
        if self.references:
            self.fields["references"] = build_references_field(self.references)
        self.order_fields([name for name in self.fields if name.startswith("release_")])

    def _add_release_field(self, target: Target, releases: list[InstalledRelease]) -> None:
        if not releases:
            return
        choices = [
            (row["name"], f"{row['name']} (chart {row['chart']})" if row["chart"] else row["name"])
            for row in releases
        ]
        self.fields[f"release_{target.pk}"] = forms.ChoiceField(
            label=f"Release in {target.environment.name}",
            choices=choices if len(choices) == 1 else [("", "Choose a release"), *choices],
        )
        for release in releases:
            for offer in map(parse_model_offer, release["model_references"]):
                if offer.artifact and offer.is_whole_value:
                    reference = Reference(target, offer)
                    key = f"{reference.label} of {release['name']}"
                    self.references[key], self.releases[key] = reference, release["name"]

    def clean(self) -> None:
        """Keep only the references of the chosen releases."""
        fields = self.cleaned_data
        fields["references"] = [
            self.references[key]
            for key in fields.get("references", ())
            if self.releases[key] == fields.get(f"release_{self.references[key].target.pk}")
        ]
        if (fields.get("username") or fields.get("secret")) and fields.get("chart_source") == "":
            self.add_error("chart_source", "Enter the chart source that the credentials are for.")


class HelmStep(SetupStep):
    name = "helm"
    position = 15
    title = "Helm"
    lead = "Helm installed this service, so Gatehouse deploys it with Helm too."
    submit_label = "Deploy with Helm"

    def is_shown(self, state: SetupState) -> bool:
        return bool(state.helm_targets) or any(row.executor == "helm" for row in state.targets)

    def get_progress(self, state: SetupState) -> StepProgress:
        """Complete when every release has a Helm target that can read its chart."""
        messages, links = [], []
        for target in state.helm_targets:
            name = target.environment.name
            if releases := get_helm_releases(target):
                messages.append(f"{name}: found {', '.join(row['name'] for row in releases)}.")
            elif problem := _find_problem(target):
                url = reverse("deployments:target-settings", args=[state.project.slug, name])
                messages.append(f"{name}: {problem}")
                links.append((url, f"View the target of {name}"))
        if messages:
            return StepProgress(messages=messages, links=links)
        targets = (row for row in state.targets if row.executor == "helm")
        return StepProgress(
            is_done=True,
            messages=[
                f"{row.environment.name}: release {RELEASE_FIELD.of(row)}." for row in targets
            ],
        )

    def get_form(self, state: SetupState, data: Any = None) -> forms.Form | None:
        if not state.helm_targets:
            return None
        return offer_secrets(reject_if_outdated(HelmForm(state, data)), [state.project])

    def submit(self, state: SetupState, fields: dict[str, Any]) -> str:
        """Each target is tested again, which reads the chart."""
        if not fields:
            raise InvalidState("No environment has a Helm release to set up.")
        writes = [*_plan_targets(state, fields)]
        with review_together():
            proposals = apply_writes([*_plan_registry(state, fields), *writes], by=state.caller)
        return " ".join(["Helm settings saved.", *proposals])


def _find_problem(target: Target) -> str:
    """Return why an installed release cannot be read with its chart source."""
    test = getattr(target, "last_test", None)
    if not (test and test.workloads and CHART_SOURCE_FIELD.of(target)):
        return ""
    return str((test.inventory or {}).get("error", ""))


def _plan_targets(state: SetupState, fields: dict[str, Any]) -> Iterator[Write]:
    for target in state.helm_targets:
        spec = TargetSpec.of(
            target,
            executor="helm",
            helm_release=fields.get(f"release_{target.pk}") or RELEASE_FIELD.of(target),
            chart_source=fields["chart_source"],
            model_values=merge_model_values(target, fields["references"]),
        )
        yield partial(set_target, target.environment, spec)


def _plan_registry(state: SetupState, fields: dict[str, Any]) -> Iterator[Write]:
    """A public registry with HTTPS needs no entry. An existing entry keeps its credentials."""
    source = urlsplit(fields["chart_source"])
    scheme = "http" if fields["is_plain_http"] or source.scheme == "http" else "https"
    existing = find_registry(get_registries(state.project.pk), source.netloc)
    username, secret = fields["username"], fields["secret"] or ""
    if username or secret or (fields["is_plain_http"] and source.netloc and not existing):
        url = f"{scheme}://{source.netloc}"
        yield partial(set_oci_registry, state.project, url=url, username=username, secret=secret)


STEP: Final = HelmStep()
