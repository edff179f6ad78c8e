"""Checks and audit data for a destination's configuration."""

from typing import Any

from audit.streaming.errors import StreamingError
from audit.streaming.models import CONFIGURABLE_FIELDS, Destination
from audit.streaming.spec import SECRET_FILE_FIELDS, DestinationSpec
from common.secret_names import TOKEN_AS_NAME_MESSAGE, looks_like_token, mask_name


def check_destination_unique(config: DestinationSpec, *, exclude_pk: int | None = None) -> None:
    """Check that no other destination uses the same name or file.

    Raises:
        StreamingError: The name or file is taken.
    """
    others = (
        Destination.objects.all()
        if exclude_pk is None
        else Destination.objects.exclude(pk=exclude_pk)
    )
    if others.filter(name=config.name).exists():
        raise StreamingError("A destination with this name already exists.", field="name")
    if config.file_name and others.filter(file_name=config.file_name).exists():
        raise StreamingError("Another destination already writes to this file.", field="file_name")


def reject_tokens(config: DestinationSpec, before: DestinationSpec | None = None) -> None:
    """Raise ``StreamingError`` if a new file name looks like a token."""
    for field in SECRET_FILE_FIELDS:
        name = getattr(config, field)
        if name != getattr(before, field, "") and looks_like_token(name):
            raise StreamingError(TOKEN_AS_NAME_MESSAGE, field=field)


def get_audited_config(destination: Destination) -> dict[str, Any]:
    """Return the configuration for an audit event, without the URL path, which may be secret."""
    facts = {name: getattr(destination, name) for name in CONFIGURABLE_FIELDS if name != "url"}
    names = {field: mask_name(facts[field]) for field in SECRET_FILE_FIELDS}
    return {**facts, **names, "place": destination.place}
