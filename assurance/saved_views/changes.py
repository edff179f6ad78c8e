"""Create, replace, rename and delete saved views."""

from collections.abc import Iterator
from contextlib import contextmanager
from enum import Enum
from typing import Any

from django.db import IntegrityError, transaction
from django.http import QueryDict

from assurance.audit_events import SavedViewEvent
from assurance.saved_views.models import LONGEST_NAME, SavedView
from audit.record import record
from catalog.log_readers import reach_of

MOST = 50
"""Saved views per user."""

SHARED_BY_PROJECT = (
    "To share a view, select a project in its filter. The view is shared with that project's "
    "auditors."
)


class Sharing(Enum):
    """Sentinel that leaves a replaced view's sharing unchanged."""

    AS_IT_IS = "as it is"


class ViewRefused(Exception):
    """The saved view is invalid. The message is shown to the user.

    Attributes:
        field: The invalid field.
    """

    field = "name"


class NotYours(ViewRefused):
    """The view belongs to another user."""


class NotShareable(ViewRefused):
    """The view cannot be shared with the requested project."""

    field = "share"


def save_view(name: str, query: str, *, share_with: str | None = None, by: Any) -> SavedView:
    """Save a filter under a name.

    Args:
        name: Must be unique among the user's views.
        query: The URL-encoded filter fields.
        share_with: The slug of the project whose auditors can use the view.

    Raises:
        ViewRefused: The name is invalid or taken, the limit is reached, or the user cannot
            audit that project.
    """
    name = _checked(name)
    _ensure_shareable(share_with, by)
    with _change():
        if SavedView.objects.filter(owner=by).count() >= MOST:
            raise ViewRefused(
                f"You have reached the limit of {MOST} saved views. Delete one first."
            )
        view = SavedView.objects.create(owner=by, name=name, query=query, project=share_with)
        _record_filter(SavedViewEvent.SAVED, view, by=by)
    return view


def replace_view(
    view: SavedView,
    name: str,
    query: str,
    *,
    share_with: str | Sharing | None = Sharing.AS_IT_IS,
    by: Any,
) -> SavedView:
    """Replace a view's name, filter and sharing.

    Args:
        name: Must be unique among the user's views.
        query: The URL-encoded filter fields.
        share_with: A project slug, or None for a private view. Unchanged by default.

    Raises:
        NotYours: The view belongs to another user.
        NotShareable: The user cannot audit that project, or the view would stay shared with a
            project that is no longer in its filter.
        ViewRefused: The name is invalid or taken.
    """
    name = _checked(name)
    with _change():
        own_view = _locked(view, by)
        if isinstance(share_with, Sharing):
            _ensure_still_of_its_project(own_view, query)
            share_with = own_view.project
        _ensure_shareable(share_with, by)
        own_view.name, own_view.query, own_view.project = name, query, share_with
        own_view.save(update_fields=["name", "query", "project"])
        _record_filter(SavedViewEvent.REPLACED, own_view, by=by)
    return own_view


def rename_view(view: SavedView, name: str, *, by: Any) -> SavedView:
    """Rename a view.

    Raises:
        NotYours: The view belongs to another user.
        ViewRefused: The name is invalid or taken.
    """
    name = _checked(name)
    with _change():
        own_view = _locked(view, by)
        own_view.name = name
        own_view.save(update_fields=["name"])
        record(SavedViewEvent.RENAMED, subject=own_view, by=by, private={"name": name})
    return own_view


@transaction.atomic(durable=True)
def delete_view(view: SavedView, *, by: Any) -> None:
    """Delete a view.

    Raises:
        NotYours: The view belongs to another user.
    """
    own_view = _locked(view, by)
    record(SavedViewEvent.DELETED, subject=own_view, by=by, private={"name": own_view.name})
    own_view.delete()


@contextmanager
def _change() -> Iterator[None]:
    """Open a transaction that reports a duplicate name as a validation error."""
    try:
        with transaction.atomic(durable=True):
            yield
    except IntegrityError as error:
        raise ViewRefused("You already have a view with that name.") from error


def _record_filter(name: SavedViewEvent, view: SavedView, *, by: Any) -> None:
    private = {"name": view.name}
    record(name, subject=view, by=by, private=private, shared=bool(view.project))


def _ensure_shareable(share_with: str | None, by: Any) -> None:
    if share_with and share_with not in reach_of(by).projects:
        raise NotShareable("You can only share a view with a project whose audit log you can read.")


def _ensure_still_of_its_project(view: SavedView, query: str) -> None:
    """Check that a shared view still filters by the project that it is shared with."""
    if view.project and QueryDict(query).get("project") != view.project:
        raise NotShareable(
            f"The view was not saved. It is shared with the auditors of {view.project}, but the "
            "new filter does not select that project. Add the project to the filter or change "
            "the sharing."
        )


def _locked(view: SavedView, by: Any) -> SavedView:
    own_view = SavedView.objects.select_for_update().filter(pk=view.pk, owner=by).first()
    if own_view is None:
        raise NotYours("Only the owner can change this view. Save your own copy instead.")
    return own_view


def _checked(name: str) -> str:
    stripped = " ".join(name.split())
    if not stripped or "\x00" in stripped:
        raise ViewRefused("Enter a name for the view.")
    if len(stripped) > LONGEST_NAME:
        raise ViewRefused(f"The name can be at most {LONGEST_NAME} characters long.")
    return stripped
