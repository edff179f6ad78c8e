"""The forms for a registry's settings, in which models are chosen from the registry's list."""

from collections.abc import Sequence
from typing import Any

from django import forms
from django.template.loader import render_to_string
from django.urls import reverse
from django.utils.safestring import SafeString

from catalog.models import Project
from catalog.secrets.fields import CredentialField
from catalog.secrets.pasted import PastedSecret
from common.forms.lists import TextListField
from common.http.url_fields import URLFormField
from models_registry.actions.create_registry import validate_url
from models_registry.clients.base import RegistryError
from models_registry.clients.naming import build_exact_pattern, split_patterns
from models_registry.clients.secrets import load_bound_credentials
from models_registry.errors import InvalidRegistry
from models_registry.forms import PLAIN_TEXT_ATTRS
from models_registry.models import Registry
from models_registry.models.registry_kind import RegistryKind

_CONNECTION_FIELDS = ("tracking_url", "workspace", "credentials")


class ModelList(forms.CheckboxSelectMultiple):
    """Checkboxes that load from ``url`` when the connection's fields change."""

    url = ""
    names: Sequence[str] = ()
    message = ""

    def render(
        self, name: str, value: Any, attrs: dict[str, Any] | None = None, renderer: Any = None
    ) -> SafeString:
        context = {"url": self.url, **self.get_list_context(value or ())}
        return render_to_string("models_registry/model_list.html", context)

    def get_list_context(self, chosen: Sequence[str]) -> dict[str, Any]:
        names = dict.fromkeys([*chosen, *self.names])
        return {"options": [(name, name in chosen) for name in names], "message": self.message}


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
    tracking_url = URLFormField(
        max_length=500,
        assume_scheme="https",
        label="URL",
    )
    workspace = forms.CharField(
        required=False,
        max_length=63,
        help_text="Only for a server with workspaces. Add one registry for each workspace.",
        widget=forms.TextInput(attrs=PLAIN_TEXT_ATTRS),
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
        # Some services have tracking URIs that are not URLs.
        if message := product.describe_unsupported(self.data.get("tracking_url", "")):
            self.fields["tracking_url"].error_messages["invalid"] = message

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
        if any(name in self.errors for name in _CONNECTION_FIELDS):
            widget.message = "Enter the registry's URL and credentials to list its models."
            return []
        try:
            widget.names = self._fetch_names()
        except (InvalidRegistry, RegistryError) as error:
            widget.message = f"Cannot list the models, so enter a name pattern. {error}"
            return []
        widget.message = "" if widget.names else "There are no models yet, so enter a name pattern."
        names: Sequence[str] = widget.names
        return names

    def _fetch_names(self) -> list[str]:
        fields = self.cleaned_data
        registry = Registry(
            project=self.project,
            kind=self.product.name,
            tracking_url=fields["tracking_url"].rstrip("/"),
            workspace=fields.get("workspace", ""),
        )
        validate_url(registry.tracking_url)
        if isinstance(fields["credentials"], PastedSecret):
            return self.product.list_model_names(registry, fields["credentials"].value)
        registry.credentials = fields["credentials"]
        secret = load_bound_credentials(registry)
        return self.product.list_model_names(registry, secret)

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
        patterns = [*map(build_exact_pattern, chosen), fields["name_pattern"]]
        return fields | {"name_pattern": ", ".join(filter(None, patterns))}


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
        return widget.get_list_context(chosen)


class NewRegistryForm(RegistryForm):
    name = forms.CharField(
        max_length=63,
        help_text="Lowercase letters, digits and hyphens, such as main. Cannot be changed later.",
        widget=forms.TextInput(attrs=PLAIN_TEXT_ATTRS),
    )

    field_order = ("name",)
