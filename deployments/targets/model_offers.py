"""The model references that a connection test found, each with the form that binds it."""

import re
from collections.abc import Iterator, Mapping
from dataclasses import asdict, dataclass, replace
from typing import Any, Final

from django.urls import reverse

from deployments.delivery.mentions import find_mentions
from deployments.delivery.references import list_model_artifacts
from deployments.delivery.settings import Location, Settings
from deployments.executors.model_values import MODEL_VALUES_FIELD, format_key
from deployments.executors.registry import get_executor
from deployments.models import ReferenceForm, Target
from deployments.rendering.manifests import iter_leaves

MAX_OFFERS: Final = 50
_VALUES: Final = "Helm values"
_REGISTRY_URI: Final = re.compile(r"(models|prompts):/[\w .-]{1,200}([/@][\w-]{1,100})?")


@dataclass(frozen=True)
class ModelOffer:
    """A reference in a workload or in Helm values. ``artifact`` is empty if the project lacks it."""

    location: Location
    text: str
    artifact: str = ""
    is_whole_value: bool = True
    name: str = ""
    """The artifact's display name."""
    url: str = ""

    @property
    def key(self) -> str:
        """The key, if it is a Helm value."""
        return self.location.path if self.location.kind == _VALUES else ""

    @property
    def label(self) -> str:
        return f"the value {self.key}" if self.key else str(self.location)

    @property
    def reference(self) -> str:
        is_registry = self.text.startswith(("models:", "prompts:", "runs:"))
        return (ReferenceForm.REGISTRY if is_registry else ReferenceForm.STORAGE).value

    @property
    def binding(self) -> dict[str, Any]:
        """The fields of the binding for a container's variable."""
        return {
            "workload_kind": self.location.kind,
            "workload": self.location.name,
            "container": self.location.container,
            "env_var": self.location.variable,
            "reference": self.reference,
        }

    @property
    def model_values(self) -> dict[str, Any]:
        entry = {"key": self.key, "reference": self.reference}
        return {self.artifact: self.key if self.reference == ReferenceForm.REGISTRY else entry}

    @property
    def hint(self) -> str:
        """What to do before it can be bound."""
        if not self.artifact:
            return "Connect its model registry, then test again."
        return "" if self.url else "Move it to a variable or a Helm value of its own to bind it."


def find_model_offers(
    target: Target, settings: Settings, values: Mapping[str, Any]
) -> list[dict[str, Any]]:
    """Return the references as ``TargetTest.model_references`` stores them."""
    texts = {
        Location(_VALUES, "", format_key(key)): text
        for key, text in iter_leaves(dict(values))
        if isinstance(text, str)
    } | dict(settings)
    mentions = find_mentions(texts, list_model_artifacts(target.environment))
    offers = {
        location: ModelOffer(location, text)
        for location, text in texts.items()
        if _REGISTRY_URI.fullmatch(text)
    } | {
        row.location: ModelOffer(row.location, row.text, name, texts[row.location] == row.text)
        for name, rows in mentions.items()
        for row in rows
    }
    in_values = {offer.text for offer in offers.values() if offer.key}
    return [asdict(row) for row in offers.values() if row.key or row.text not in in_values][
        :MAX_OFFERS
    ]


def parse_model_offer(stored: Mapping[str, Any]) -> ModelOffer:
    return ModelOffer(**{**stored, "location": Location(*stored["location"])})


def list_unbound_model_references(target: Target) -> list[ModelOffer]:
    """Return the last test's references that have no binding. Runs no query if it found none."""
    test = getattr(target, "last_test", None)
    return (
        list(_link_unbound(target, test.model_references)) if test and test.model_references else []
    )


def _link_unbound(target: Target, stored: list[dict[str, Any]]) -> Iterator[ModelOffer]:
    environment, takes_values = target.environment, get_executor(target).takes_values(target)
    names = [environment.project.slug, environment.name]
    artifacts = {artifact.name: artifact for artifact in list_model_artifacts(environment)}
    bound = set(map(Location.of, target.get_model_bindings()))
    for fields in stored:
        offer = parse_model_offer(fields)
        artifact, location, url = artifacts.get(offer.artifact), offer.location, ""
        if location in bound or (artifact and MODEL_VALUES_FIELD.find(target, artifact)):
            continue
        if offer.key:
            url = reverse("deployments:set-target", args=names, query={"bind": offer.key})
        elif artifact and location.variable and not takes_values:
            query = {"artifact": artifact.pk, **offer.binding}
            url = reverse("deployments:add-binding", args=names, query=query)
        yield replace(
            offer,
            name=artifact.display_name if artifact else "",
            url=url if offer.is_whole_value else "",
        )
