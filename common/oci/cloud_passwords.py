"""Exchange an AWS key, or Gatehouse's own cloud identity, for a registry's temporary password."""

import base64
import os
import time
from functools import lru_cache
from http import HTTPStatus
from pathlib import Path
from typing import Final
from urllib.parse import urlencode, urlsplit

from common.http import guard
from common.oci.cloud_hosts import ECR_HOST, get_ecr_api_url
from common.oci.errors import RegistryError, RegistryUnavailable
from common.oci.session import parse_json_object

REUSE_SECONDS: Final = 300
"""Far less than a password's lifetime: 12 hours in ECR, and 3 in ACR."""
_ACR_USERNAME: Final = "00000000-0000-0000-0000-000000000000"


def get_temporary_login(host: str, aws_key: str = "") -> tuple[str, str]:
    """Return a username and password for an ECR or ACR host. Without a key, use our own identity.

    Raises:
        RegistryUnavailable: a retry may succeed.
        RegistryError: any other failure.
    """
    try:
        return _fetch_login(host, aws_key, int(time.time() // REUSE_SECONDS))
    except RegistryError as error:
        raise type(error)(f"Cannot sign in to {host}. {error.message}") from error


@lru_cache(maxsize=256)
def _fetch_login(host: str, aws_key: str, _period: int) -> tuple[str, str]:
    if match := ECR_HOST.fullmatch(host):
        return _fetch_ecr_login(get_ecr_api_url(host), match["region"], aws_key)
    return _fetch_acr_login(host)


def _fetch_ecr_login(url: str, region: str, key: str) -> tuple[str, str]:
    """See https://docs.aws.amazon.com/AmazonECR/latest/APIReference/API_GetAuthorizationToken.html."""
    from common import aws  # noqa: PLC0415 -- slow to load

    try:
        with aws.convert_errors():
            credentials = aws.parse_credentials(key) if key else aws.fetch_own_credentials(region)
            client = aws.create_client("ecr", region=region, credentials=credentials, endpoint=url)
            response = client.get_authorization_token()
        token = base64.b64decode(response["authorizationData"][0]["authorizationToken"])
        username, password = token.decode().split(":", 1)
    except aws.AwsError as error:
        raise (RegistryUnavailable if error.is_transient else RegistryError)(
            error.message
        ) from error
    except LookupError, ValueError:
        raise RegistryUnavailable("AWS returned no password.") from None
    return username, password


def _fetch_acr_login(host: str) -> tuple[str, str]:
    """Use Microsoft Entra Workload ID. The exchange is described in Azure/acr, docs/AAD-OAuth.md."""
    try:
        tenant, client = os.environ["AZURE_TENANT_ID"], os.environ["AZURE_CLIENT_ID"]
        assertion = Path(os.environ["AZURE_FEDERATED_TOKEN_FILE"]).read_text().strip()
    except (KeyError, OSError) as error:
        raise RegistryError(
            "Gatehouse has no Azure identity. An operator must enable Microsoft Entra Workload ID "
            "for its pods."
        ) from error
    authority = os.environ.get("AZURE_AUTHORITY_HOST", "https://login.microsoftonline.com")
    token = _request_token(
        f"{authority.rstrip('/')}/{tenant}/oauth2/v2.0/token",
        "access_token",
        grant_type="client_credentials",
        client_id=client,
        client_assertion_type="urn:ietf:params:oauth:client-assertion-type:jwt-bearer",
        client_assertion=assertion,
        scope="https://containerregistry.azure.net/.default",
    )
    form = {"grant_type": "access_token", "service": host, "tenant": tenant, "access_token": token}
    return _ACR_USERNAME, _request_token(f"https://{host}/oauth2/exchange", "refresh_token", **form)


def _request_token(url: str, field: str, **form: str) -> str:
    headers = {"Content-Type": "application/x-www-form-urlencoded"}
    try:
        response = guard.post(url, urlencode(form).encode(), headers)
    except guard.OutboundHostUnavailable as error:
        raise RegistryUnavailable(error.message) from error
    except guard.OutboundRequestError as error:
        raise RegistryError(error.message) from error
    status, host = response.status, urlsplit(url).netloc
    if status in {HTTPStatus.BAD_REQUEST, HTTPStatus.UNAUTHORIZED, HTTPStatus.FORBIDDEN}:
        raise RegistryError(
            f"{host} rejected Gatehouse's Azure identity (HTTP {status}). An operator must check "
            "its federated credential and its role: Container Registry Repository Reader if the "
            "registry uses ABAC, and otherwise AcrPull."
        )
    if status == HTTPStatus.OK and response.is_complete:
        token = parse_json_object(response.content, f"The token response of {host}").get(field)
        if isinstance(token, str):
            return token
    raise RegistryUnavailable(f"{host} returned HTTP {status} and no token.")
