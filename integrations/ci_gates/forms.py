"""The form for connecting a CI system."""

from collections.abc import Iterable
from typing import Any

from django import forms

from catalog.models import Environment
from catalog.secrets.fields import CredentialField
from integrations.ci_gates.registry import get_ci_systems


class GateConnectionForm(forms.Form):
    """Connection settings. The action checks which fields the chosen system requires."""

    system = forms.ChoiceField(label="CI system")
    url = forms.CharField(
        label="API URL",
        max_length=300,
        required=False,
        help_text=(
            "https://api.github.com, https://gitlab.example.com, https://circleci.com, "
            "https://app.terraform.io, https://dev.azure.com/acme"
        ),
    )
    account = forms.CharField(
        label="App or project",
        max_length=200,
        required=False,
        help_text="The GitHub App ID, or the GitLab project path.",
    )
    environment = forms.ChoiceField(
        required=False,
        help_text="Terraform only: the environment that its workspaces deploy to.",
    )
    secret = CredentialField(
        label="Webhook secret",
        purpose="ci-gate-webhook",
        required=False,
        help_text="Azure DevOps, GitHub and Terraform only.",
    )
    credentials = CredentialField(
        label="API credentials",
        purpose="ci-gate-api",
        required=False,
        help_text="The private key or token.",
    )

    def __init__(self, data: Any, *, environments: Iterable[Environment]) -> None:
        super().__init__(data)
        choices = {
            "system": [(name, system.title) for name, system in get_ci_systems().items()],
            "environment": [
                ("", "Sent by the CI system"),
                *((environment.name, environment.name) for environment in environments),
            ],
        }
        for name, options in choices.items():
            field = self.fields[name]
            if isinstance(field, forms.ChoiceField):
                field.choices = options
