"""The forms for a registry's settings, in which models are chosen from the registry's list."""

import re
from collections.abc import Sequence
from typing import Any, Final

from django import forms
from django.template.loader import render_to_string
from django.urls import reverse
from django.utils.safestring import SafeString

from catalog.errors import InvalidInput
from catalog.models import Project
from catalog.secrets.fields import CredentialField
from catalog.secrets.pasted import PastedSecret
from common.forms.lists import TextListField
from common.http.url_fields import URLFormField
from models_registry.actions.create_registry import (
    RegistrySpec,
    apply_registry_spec,
    validate_address,
)
from models_registry.clients.base import PrivilegeReport, RegistryError
from models_registry.clients.naming import build_exact_pattern, split_patterns
from models_registry.clients.secrets import load_bound_credentials
from models_registry.forms import PLAIN_TEXT_ATTRS
from models_registry.models import Registry
from models_registry.models.managed_service import (
    SERVICE_CREDENTIALS,
    ManagedService,
    identify_service,
)
from models_registry.models.registry import DEFAULT_WORKSPACE
from models_registry.models.registry_kind import RegistryKind

_CONNECTION_FIELDS = ("tracking_url", "endpoint_url", "workspace", "credentials")
_VARIABLE_NAME: Final = re.compile(r"^(export\s+)?\w+\s*=\s*")
_SURROUNDING_CHARACTERS: Final = " \t\r\n\xa0\u200b\ufeff\"'`\u2018\u2019\u201c\u201d"
_SERVICE_REMARKS: Final[dict[str, str]] = {
    ManagedService.DATABRICKS: "Moving an alias does not update a Databricks serving endpoint.",
    ManagedService.SAGEMAKER: "Moving an alias does not update a SageMaker endpoint.",
}


class ModelList(forms.CheckboxSelectMultiple):
    """Checkboxes that load from ``url`` when the connection's fields change."""

    url = ""
    names: Sequence[str] = ()
    message = ""
    service = ""
    """The managed service that the entered address names."""

    def render(
        self, name: str, value: Any, attrs: dict[str, Any] | None = None, renderer: Any = None
    ) -> SafeString:
        context = self.get_list_context(value or ())
        return render_to_string("models_registry/model_list.html", context)

    def get_list_context(self, chosen: Sequence[str]) -> dict[str, Any]:
        names = dict.fromkeys([*chosen, *self.names])
        context: dict[str, Any] = {
            "url": self.url,
            "options": [(name, name in chosen) for name in names],
            "message": self.message,
        }
        if self.service:
            context["service"] = ManagedService(self.service).label
            context["service_text"] = (
                f"As the credentials, enter {SERVICE_CREDENTIALS[self.service]}. "
                f"{_SERVICE_REMARKS[self.service]} "
                "This integration was tested only against a simulation."
            )
        return context


class _AddressField(URLFormField):
    """A URL or, where the kind has managed services, an ARN."""

    takes_arn = False

    def clean(self, value: Any) -> Any:
        address = _extract_address(value or "")
        if self.takes_arn and identify_service(address) == ManagedService.SAGEMAKER:
            return address
        return super().clean(address)


class _PatternsField(TextListField):
    def split_words(self, words: list[str]) -> list[str]:
        """A model's name can contain spaces, but hardly between wildcards or repositories."""
        return words if all(set(word) & set("*/") for word in words) else [" ".join(words)]


class ModelListField(forms.MultipleChoiceField):
    widget = ModelList
    is_needed = True

    def valid_value(self, value: Any) -> bool:
        """Any name could also be entered as a pattern."""
        return True


class RegistryForm(forms.Form):
    tracking_url = _AddressField(
        max_length=500,
        assume_scheme="https",
        label="URL",
        widget=forms.TextInput(attrs={**PLAIN_TEXT_ATTRS, "inputmode": "url"}),
    )
    endpoint_url = URLFormField(
        required=False,
        max_length=500,
        assume_scheme="https",
        label="Custom endpoint",
        help_text="Only if you reach the service through a proxy or under another host name.",
        widget=forms.URLInput(attrs={"placeholder": "https://"}),
    )
    workspace = forms.CharField(
        required=False,
        max_length=63,
        help_text="Only for a server with workspaces. Add one registry for each workspace.",
        widget=forms.TextInput(attrs={**PLAIN_TEXT_ATTRS, "placeholder": DEFAULT_WORKSPACE}),
    )
    credentials = CredentialField(label="Credentials", purpose="model-registry", required=False)
    models = ModelListField(required=False, label="Models")
    name_pattern = _PatternsField(
        allows_spaces=True, required=True, max_length=500, initial="*", label="Model name patterns"
    )
    webhook_secret = CredentialField(
        label="Webhook secret",
        purpose="model-registry-webhook",
        required=False,
        help_text="Leave empty to disable webhooks and rely on the periodic sync.",
    )
    is_active = forms.BooleanField(required=False, initial=True, label="Enable sync")

    def __init__(
        self, data: Any = None, *, project: Project, product: RegistryKind, **options: Any
    ) -> None:
        """Only for a user with ``manage_project``, because validation can contact the registry."""
        super().__init__(data, **options)
        self.project, self.product = project, product
        self.service = self.unsupported = ""
        if product.lists_models:
            self._offer_models()
        else:
            del self.fields["models"]
        self.fields["tracking_url"].help_text = product.url_help
        self.fields["name_pattern"].help_text = product.pattern_help
        self.fields["credentials"].required = product.needs_credentials
        self.fields["credentials"].help_text = f"Enter {product.credentials_help}."
        if not product.has_webhooks:
            del self.fields["webhook_secret"]
        if not product.has_workspaces:
            del self.fields["workspace"]
        source = self.data if self.is_bound else self.initial
        address = _extract_address(source.get("tracking_url", ""))
        if product.has_managed_services:
            self._recognize_service(address)
        else:
            del self.fields["endpoint_url"]
        self._recognize_unsupported_service(address)

    def _recognize_service(self, address: str) -> None:
        self.fields["tracking_url"].takes_arn = True  # type: ignore[attr-defined]
        self.service = identify_service(address) or identify_service(f"https://{address}")
        self.fields["models"].widget.service = self.service

    def _recognize_unsupported_service(self, address: str) -> None:
        """Some services have tracking URIs that are not URLs."""
        entered = Registry(tracking_url=address, service=self.service)
        self.unsupported = self.product.describe_unsupported(entered)
        if self.unsupported:
            self.fields["tracking_url"].error_messages["invalid"] = self.unsupported

    def clean_tracking_url(self) -> str:
        """An existing registry may keep a URL that an earlier release accepted."""
        url: str = self.cleaned_data["tracking_url"]
        if self.unsupported and url != self.initial.get("tracking_url"):
            raise forms.ValidationError(self.unsupported)
        return url

    def _offer_models(self) -> None:
        """Show plain names as chosen models, and keep the other patterns in their field."""
        url = reverse("models_registry:model-list", args=[self.project.slug])
        self.fields["models"].widget.url = f"{url}?kind={self.product.name}"
        self.fields["name_pattern"].required = False
        patterns = split_patterns(self.initial.get("name_pattern", ""))
        names = [pattern for pattern in patterns if build_exact_pattern(pattern) == pattern]
        others = ", ".join(pattern for pattern in patterns if pattern not in names)
        self.initial = {**self.initial, "models": names, "name_pattern": others}

    def load_models(self) -> Sequence[str]:
        """Fill the list from the registry, and return its names. Call it after the fields are cleaned."""
        widget = self.fields["models"].widget
        if self.unsupported:
            widget.message = self.unsupported
            return []
        if not self._can_connect():
            widget.message = "Enter the registry's URL and credentials to list its models."
            return []
        try:
            widget.names = self.product.list_model_names(*self._build_connection())
        except (InvalidInput, RegistryError) as error:
            widget.message = f"Cannot list the models, so enter a name pattern. {error}"
            return []
        if not widget.names:
            widget.message = "The account sees no models yet, so enter a name pattern."
        names: Sequence[str] = widget.names
        return names

    def _can_connect(self) -> bool:
        if any(name in self.errors for name in _CONNECTION_FIELDS):
            return False
        return bool(self.cleaned_data["credentials"] or not self.service)

    def _build_connection(self) -> tuple[Registry, str]:
        """Return an unsaved registry with the entered address, and its secret."""
        fields = self.cleaned_data
        registry = Registry(project=self.project, kind=self.product.name)
        spec = RegistrySpec(
            tracking_url=fields["tracking_url"],
            endpoint_url=fields.get("endpoint_url", ""),
            workspace=fields.get("workspace", ""),
        )
        apply_registry_spec(registry, spec)
        validate_address(registry)
        if isinstance(fields["credentials"], PastedSecret):
            return registry, fields["credentials"].value
        registry.credentials = fields["credentials"]
        return registry, load_bound_credentials(registry)

    def clean(self) -> dict[str, Any]:
        """Add the chosen models to the patterns. A registry's only model needs no choice."""
        fields = dict(super().clean() or {})
        chosen = fields.pop("models", None)
        if chosen is None or self.errors:
            return fields
        if not (chosen or fields["name_pattern"]):
            chosen = self.load_models()
            if len(chosen) != 1:
                raise forms.ValidationError({"models": "Choose a model, or enter a name pattern."})
        return fields | {"name_pattern": _join_patterns(chosen, fields["name_pattern"])}


class ModelListForm(RegistryForm):
    """A registry form that is sent only to list the models."""

    def clean(self) -> dict[str, Any]:
        return self.cleaned_data

    def get_list_context(self) -> dict[str, Any]:
        self.full_clean()
        names, chosen = self.load_models(), self.cleaned_data.get("models", [])
        if len(names) == 1 and not (chosen or self.cleaned_data.get("name_pattern")):
            chosen = names
        widget: ModelList = self.fields["models"].widget
        context = widget.get_list_context(chosen)
        if "test_connection" in self.data and self.service and self._can_connect():
            context["report"] = self._check_privileges(chosen)
        return context

    def _check_privileges(self, chosen: Sequence[str]) -> PrivilegeReport:
        patterns = _join_patterns(chosen, self.cleaned_data.get("name_pattern", ""))
        try:
            registry, secret = self._build_connection()
            registry.name_pattern = patterns or "*"
            report: PrivilegeReport = self.product.check_privileges(registry, secret)
        except (InvalidInput, RegistryError) as error:
            return PrivilegeReport([str(error)])
        return report


class NewRegistryForm(RegistryForm):
    name = forms.CharField(
        max_length=63,
        help_text="Lowercase letters, digits and hyphens, such as main. Cannot be changed later.",
        widget=forms.TextInput(attrs=PLAIN_TEXT_ATTRS),
    )

    field_order = ("name",)


def _extract_address(pasted: str) -> str:
    """An address is often copied from code, with its variable name and quotes."""
    value = _VARIABLE_NAME.sub("", pasted.strip(_SURROUNDING_CHARACTERS))
    return value.strip(_SURROUNDING_CHARACTERS).rstrip("/")


def _join_patterns(names: Sequence[str], patterns: str) -> str:
    return ", ".join(filter(None, [*map(build_exact_pattern, names), patterns]))
