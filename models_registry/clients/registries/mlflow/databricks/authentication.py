"""Authenticate with a Databricks workspace. Source: databricks-sdk 0.156.0, ``oauth.py``."""

import re
from http import HTTPStatus
from typing import Final

import requests
from django.conf import settings

from common.http.oauth import OAuthClient, TokenUnavailable
from models_registry.clients.base import (
    CredentialsRejected,
    RegistryError,
    RegistryObjectNotVisible,
    RegistryUnavailable,
)
from models_registry.clients.registries.mlflow.authentication import (
    Authentication,
    build_bearer_header,
)
from models_registry.clients.registries.mlflow.errors import Failure

_DENIED_CODE: Final = "PERMISSION_DENIED"
_ABOUT_TOKEN: Final = re.compile(
    r"access token|invalid token|token (is|has) expired", re.IGNORECASE
)


class PrivilegeMissing(RegistryObjectNotVisible):
    """The account is valid, but lacks a privilege on the object."""


class DatabricksAuthentication(Authentication):
    """A personal access token, or a service principal's ``CLIENT_ID:CLIENT_SECRET``."""

    def __init__(self, workspace_url: str, secret: str) -> None:
        super().__init__(secret)
        self._oauth: OAuthClient | None = None
        client_id, colon, client_secret = secret.partition(":")
        if colon:
            self._oauth = OAuthClient(
                token_url=f"{workspace_url}/oidc/v1/token",
                client_id=client_id,
                client_secret=client_secret,
                scope="all-apis",
                advice="Check the service principal's CLIENT_ID:CLIENT_SECRET.",
                uses_basic=True,
                ca_file=settings.MLFLOW_CA_FILE,
            )

    def __call__(self, request: requests.PreparedRequest) -> requests.PreparedRequest:
        request.headers["Authorization"] = build_bearer_header(self._get_token())
        return request

    def renew(self) -> bool:
        if self._oauth is None:
            return False
        self._oauth.discard_access_token()
        return True

    def explain(self, failure: Failure) -> RegistryError | None:
        """Databricks also answers HTTP 403 to an expired token, or to a blocked IP address."""
        is_about_object = failure.code == _DENIED_CODE and not _ABOUT_TOKEN.search(failure.detail)
        if failure.status == HTTPStatus.FORBIDDEN and is_about_object:
            return PrivilegeMissing(failure.describe("Databricks"))
        if failure.status in {HTTPStatus.UNAUTHORIZED, HTTPStatus.FORBIDDEN}:
            return CredentialsRejected(
                f"{failure.describe('Databricks')} Check that the registry's secret is valid for "
                "this workspace and has not expired."
            )
        if HTTPStatus.MULTIPLE_CHOICES <= failure.status < HTTPStatus.BAD_REQUEST:
            return CredentialsRejected(
                "Databricks redirected the request, as it does to its sign-in page. Check the "
                "registry's secret, and whether the workspace requires a private endpoint."
            )
        return None

    def _get_token(self) -> str:
        if self._oauth is None:
            return self.secret
        try:
            return self._oauth.get_access_token()
        except TokenUnavailable as error:
            error_class = RegistryUnavailable if error.is_transient else CredentialsRejected
            raise error_class(str(error)) from error
