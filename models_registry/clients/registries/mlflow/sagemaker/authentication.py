"""Sign requests to SageMaker's MLflow. Source: sagemaker-mlflow 0.5.0, ``auth.py``."""

import hashlib
import re
from http import HTTPStatus
from typing import Final

import requests
from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

from common.aws import parse_credentials
from models_registry.clients.base import AccessDenied, CredentialsRejected, RegistryError
from models_registry.clients.registries.mlflow.authentication import Authentication
from models_registry.clients.registries.mlflow.errors import Failure
from models_registry.clients.registries.sagemaker.calls import registry_errors
from models_registry.models.managed_service import ServerArn

_ABOUT_KEY: Final = re.compile(r"token|signature|credential|access key", re.IGNORECASE)


class ActionDenied(CredentialsRejected, AccessDenied):
    """IAM denied an action. It decides for the whole server, so this hides no single object."""


class SageMakerAuthentication(Authentication):
    """Signature Version 4 with an access key. A header with the ARN selects the server."""

    def __init__(self, arn: str, server: ServerArn, secret: str) -> None:
        super().__init__(secret)
        self.arn, self.server = arn, server
        with registry_errors():
            self.key = parse_credentials(secret)

    @property
    def account(self) -> str:
        return f"{self.arn} {self.secret}"

    def __call__(self, request: requests.PreparedRequest) -> requests.PreparedRequest:
        if self.server.is_app:
            service, arn_header = "sagemaker", "x-sm-mlflow-app-arn"
        else:
            service, arn_header = "sagemaker-mlflow", "x-mlflow-sm-tracking-server-arn"
        path, separator, query = (request.url or "").partition("?")
        request.url = f"{path}{separator}{query.replace('+', '%20')}"  # the signature has no plus
        body = request.body if isinstance(request.body, bytes) else b""
        headers = {arn_header: self.arn, "X-Amz-Content-SHA256": hashlib.sha256(body).hexdigest()}
        signed = AWSRequest(request.method, request.url, headers, body)
        credentials = Credentials(self.key.key_id, self.key.secret, self.key.session)
        SigV4Auth(credentials, service, self.server.region).add_auth(signed)
        request.headers.update(signed.headers.items())
        return request

    def explain(self, failure: Failure) -> RegistryError | None:
        if failure.status not in {HTTPStatus.UNAUTHORIZED, HTTPStatus.FORBIDDEN}:
            return None
        if _ABOUT_KEY.search(failure.detail) and "not authorized" not in failure.detail:
            # The text of a signature error repeats the request, including a session token.
            cause = failure.detail.partition(". ")[0]
            return CredentialsRejected(
                f"SageMaker rejected the access key: {cause}. Check the registry's secret."
            )
        return ActionDenied(f"{failure.describe('SageMaker')} Check the key's IAM policy.")
