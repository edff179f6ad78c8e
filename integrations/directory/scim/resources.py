"""The SCIM schemas, limited to the attributes that Gatehouse stores. Others are accepted and ignored."""

from functools import cache
from typing import Annotated, Any, Final, Union

import scim2_models as scim
from pydantic import Field
from scim2_server.service import ScimService
from scim2_server.utils import parametrize

MAX_RESULTS: Final = 200
_MAX_EMAILS: Final = 20


class Name(scim.ComplexAttribute):
    """The parts of a user's name."""

    formatted: str | None = None
    family_name: str | None = None
    given_name: str | None = None


class Email(scim.ComplexAttribute):
    """An email address. The library's type would reject internal domains such as corp.local."""

    value: str | None = None
    type: str | None = Field(None, examples=["work", "home", "other"])
    primary: bool | None = None


class User(scim.Resource[Any]):
    """A user account."""

    __schema__ = scim.User.__schema__

    user_name: Annotated[str | None, scim.Uniqueness.server, scim.Required.true] = None
    name: Name | None = None
    display_name: str | None = None
    title: str | None = None
    active: bool | None = None
    emails: list[Email] | None = Field(None, max_length=_MAX_EMAILS)


class Member(scim.ComplexAttribute):
    """A user in a group. Groups cannot be nested."""

    value: Annotated[str | None, scim.Mutability.immutable, scim.CaseExact.true] = None
    ref: Annotated[scim.Reference[User] | None, scim.Mutability.immutable] = Field(
        None, serialization_alias="$ref", validation_alias="$ref"
    )


class Group(scim.Resource[Any]):
    """A group of users."""

    __schema__ = scim.Group.__schema__

    display_name: Annotated[str | None, scim.Uniqueness.server, scim.Required.true] = None
    members: list[Member] | None = None


@cache
def load_message_types() -> list[type]:
    """Build the message types once. Pydantic caches them weakly, and would rebuild them repeatedly.

    Not at import, where Pydantic's inspection of the call stack makes this take seconds.
    """
    return [
        parametrize(message, model)
        for message in (scim.ListResponse, scim.SearchRequest, scim.ResponseParameters)
        for model in (User, Group, Union[User, Group])  # noqa: UP007 -- the library's spelling is the cache key
    ] + [parametrize(scim.PatchOp, model) for model in (User, Group)]


SERVICE: Final = ScimService(
    scim.ScimProvider(
        models=[User, Group],
        config=scim.ServiceProviderConfig(
            patch=scim.Patch(supported=True),
            bulk=scim.Bulk(supported=False, max_operations=0, max_payload_size=0),
            filter=scim.Filter(supported=True, max_results=MAX_RESULTS),
            change_password=scim.ChangePassword(supported=False),
            sort=scim.Sort(supported=False),
            etag=scim.ETag(supported=False),
            authentication_schemes=[
                scim.AuthenticationScheme(
                    type=scim.AuthenticationScheme.Type.oauthbearertoken,
                    name="Bearer token",
                    description="A SCIM token issued for one identity provider.",
                )
            ],
        ),
        # Entra ID relies on all three.
        policy=scim.ScimPolicy(
            unknown=scim.ScimPolicy.Unknown.ignore,
            remove_value_as_filter=scim.ScimPolicy.RemoveValue.apply,
            unmatched_path_filter=scim.ScimPolicy.UnmatchedPathFilter.create,
        ),
    )
)
