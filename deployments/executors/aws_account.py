"""The AWS account and region of a target, and calls to it."""

import re
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any, Final, Self

from catalog.secrets.models import SecretSource
from catalog.secrets.reference import SecretRef
from catalog.secrets.store import read_secret
from catalog.secrets.stored import describe_own_secrets, is_own_secret
from common.http.guard import OutboundRequestBlocked, check_url
from common.http.webhook_signing import SecretUnreadable
from deployments.errors import InvalidTarget
from deployments.executors.fields import AddressField, SecretField, TargetField
from deployments.executors.port import PermanentError, TransientError
from deployments.models import Target

ACCOUNT_FIELD: Final = TargetField(
    name="aws_account",
    label="AWS account",
    help="the 12-digit account ID.",
    longest=12,
    missing="Enter the AWS account ID.",
)
REGION_FIELD: Final = TargetField(
    name="aws_region",
    label="AWS region",
    help="such as eu-central-1.",
    longest=40,
    missing="Enter the AWS region.",
)
SECRET_FIELD: Final = SecretField(
    name="aws_secret",
    label="AWS secret",
    help="ACCESS_KEY_ID:SECRET_ACCESS_KEY.",
    missing="Enter the secret with the access key.",
)
URL_FIELD: Final = AddressField(
    name="aws_url",
    label="AWS API URL",
    help="leave empty, unless you use a VPC endpoint, a FIPS endpoint or a region in China.",
)
AWS_FIELDS: Final = (ACCOUNT_FIELD, REGION_FIELD, SECRET_FIELD, URL_FIELD)

_HOST_PREFIXES: Final = {"sagemaker": "api.sagemaker", "lambda": "lambda"}
"""By executor kind, which is also botocore's name for the service."""
_CONFLICT_CODES: Final = ("PreconditionFailedException", "ResourceConflictException")
"""A concurrent change. The next attempt reads what it was."""


class AwsResourceMissing(PermanentError):
    """AWS confirmed that a resource does not exist."""


def get_api_url(target: Target) -> str:
    default = f"https://{_HOST_PREFIXES[target.executor]}.{REGION_FIELD.of(target)}.amazonaws.com"
    return URL_FIELD.of(target) or default


def get_aws_secret_ref(target: Target) -> SecretRef:
    """Return the target's access key. The reference has no name if the target is not on AWS."""
    name = SECRET_FIELD.of(target)
    url = get_api_url(target) if name else ""
    return SecretRef(SecretSource.WEBHOOKS, name, target.environment.project_id, url)


def check_account(target: Target) -> None:
    """Raise ``InvalidTarget`` for the first invalid field."""
    if not re.fullmatch(r"[0-9]{12}", ACCOUNT_FIELD.of(target)):
        raise InvalidTarget.for_field(ACCOUNT_FIELD.name, "Enter 12 digits, without hyphens.")
    if not re.fullmatch(r"[a-z]{2,4}(-[a-z]+)+-[0-9]+", REGION_FIELD.of(target)):
        raise InvalidTarget.for_field(REGION_FIELD.name, "Enter a region such as eu-central-1.")
    try:
        check_url(get_api_url(target))
    except OutboundRequestBlocked as rejected:
        raise InvalidTarget.for_field(URL_FIELD.name, rejected.message) from rejected
    project = target.environment.project
    if not is_own_secret(project, SECRET_FIELD.of(target)):
        raise InvalidTarget.for_field(SECRET_FIELD.name, describe_own_secrets(project))


@dataclass(frozen=True)
class AwsService:
    """One service in one account. Its methods raise only ``PermanentError`` and ``TransientError``."""

    client: Any
    account: str

    @classmethod
    def connect(cls, target: Target) -> Self:
        """Return the service that the target deploys to."""
        from common import aws  # noqa: PLC0415 -- slow to load

        with _translate_errors():
            client = aws.create_client(
                target.executor,
                region=REGION_FIELD.of(target),
                credentials=aws.parse_credentials(read_secret(get_aws_secret_ref(target))),
                endpoint=get_api_url(target),
            )
        return cls(client, ACCOUNT_FIELD.of(target))

    def call(self, operation: str, **params: Any) -> dict[str, Any]:
        """Send one request, without retries."""
        with _translate_errors():
            return dict(getattr(self.client, operation)(**params))

    def find(self, operation: str, **params: Any) -> dict[str, Any]:
        """Like ``call``, but return an empty result if the resource does not exist."""
        try:
            return self.call(operation, **params)
        except AwsResourceMissing:
            return {}

    def require_account(self, arn: str) -> None:
        """Reject a resource in another account: approvals cover the account, but not the key."""
        if (actual := arn.split(":")[4]) != self.account:
            raise PermanentError(
                f"The access key belongs to AWS account {actual}, but the target names "
                f"{self.account}. Correct the secret or the target."
            )


@contextmanager
def _translate_errors() -> Iterator[None]:
    from common import aws  # noqa: PLC0415 -- slow to load

    try:
        with aws.convert_errors():
            yield
    except SecretUnreadable as error:
        raise PermanentError(str(error)) from error
    except aws.AwsError as error:
        if error.is_transient or error.code in _CONFLICT_CODES:
            raise TransientError(error.message) from error
        # SageMaker has no error code for a missing endpoint, configuration or model.
        is_missing = error.code == "ResourceNotFoundException" or (
            error.code == "ValidationException" and "Could not find" in error.message
        )
        raise (AwsResourceMissing if is_missing else PermanentError)(error.message) from error
