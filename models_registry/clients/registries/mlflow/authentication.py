"""How requests to an MLflow server are authenticated. Each managed service has a subclass."""

import base64

import requests

from models_registry.clients.base import CredentialsRejected, RegistryError
from models_registry.clients.registries.mlflow.errors import Failure


def build_bearer_header(token: str) -> str:
    if not (token.isascii() and token.isprintable()):
        raise CredentialsRejected(
            "The registry's secret has a character that no token has. Copy the token again."
        )
    return f"Bearer {token}"


class Authentication:
    """A token, ``user:password`` or nothing, as the open source server takes them."""

    def __init__(self, secret: str = "") -> None:
        self.secret = secret

    @property
    def account(self) -> str:
        """Identifies the account whose requests a server may limit. Contains the secret."""
        return self.secret

    def __call__(self, request: requests.PreparedRequest) -> requests.PreparedRequest:
        if ":" in self.secret:
            pair = base64.b64encode(self.secret.encode()).decode()
            request.headers["Authorization"] = f"Basic {pair}"
        elif self.secret:
            request.headers["Authorization"] = build_bearer_header(self.secret)
        return request

    def renew(self) -> bool:
        """Discard a token that the server rejected, and return whether a new one can be requested."""
        return False

    def explain(self, failure: Failure) -> RegistryError | None:
        """Return the error for a response that the service means differently than MLflow does."""
        return None
