"""Streaming destination pages.

Users who can read the whole audit log can view them. Only administrators can make changes.
"""

from collections.abc import Callable
from http import HTTPStatus
from typing import Any, Final, TypeVar

from django.contrib import messages
from django.contrib.auth.decorators import login_required
from django.core.exceptions import PermissionDenied
from django.forms import Form
from django.http import Http404, HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.views.decorators.cache import never_cache
from django.views.decorators.http import require_http_methods, require_POST, require_safe

from assurance.destinations.actions.ask_for_test import ask_for_test
from assurance.destinations.actions.change import change_destination
from assurance.destinations.actions.create import create_destination
from assurance.destinations.actions.dismiss import dismiss_letters
from assurance.destinations.actions.pause import pause_destination
from assurance.destinations.actions.remove import remove_destination
from assurance.destinations.actions.replay import replay_destination
from assurance.destinations.actions.resume import resume_destination
from assurance.destinations.actions.send_again import send_again
from assurance.destinations.forms import (
    LARGEST,
    DestinationForm,
    DismissForm,
    LetterForm,
    PauseForm,
    ReplayForm,
)
from assurance.destinations.health import health_of
from assurance.destinations.rule import ensure_may_stream, may_stream
from audit.streaming.errors import StreamingNotAllowed, StreamingRefused
from audit.streaming.lag import Lag, lags
from audit.streaming.models import CONFIGURED, Destination, DestinationKind
from audit.streaming.wanted import Wanted
from catalog.log_readers import reach_of

F = TypeVar("F", bound=Form)

LETTERS_SHOWN: Final = 50
_CONTENT: Final = (
    (
        "webhook",
        "Signed webhook",
        "Sends signed HTTP POST requests to your SIEM or another endpoint.",
    ),
    ("syslog", "Syslog over TLS", "Sends RFC 5424 messages to a log server."),
    ("file", "JSON Lines file", "Writes a local file for a log shipper to collect."),
)


@never_cache
@require_safe
@login_required
def destinations(request: HttpRequest) -> HttpResponse:
    """``/audit/destinations/``: all destinations and their lag."""
    _ensure_may_look(request)
    all_destinations = list(Destination.objects.all())
    lag_by_id = lags(all_destinations)
    rows = [
        {
            "destination": dest,
            "lag": lag_by_id[dest.pk],
            "standing": health_of(dest, lag_by_id[dest.pk]),
        }
        for dest in all_destinations
    ]
    context = {"rows": rows, "may_change": may_stream(request.user), "kinds": _CONTENT}
    return render(request, "audit/streaming/destinations.html", context)


@never_cache
@require_http_methods(["GET", "HEAD", "POST"])
@login_required
def new(request: HttpRequest, kind: str) -> HttpResponse:
    """``/audit/destinations/new/<kind>/``: create a destination."""
    _ensure_may_change(request)
    if kind not in DestinationKind.values:
        raise Http404
    if request.method != "POST":
        return _form(request, DestinationForm(kind, is_new=True), kind)
    form = DestinationForm(kind, request.POST, is_new=True)
    if not form.is_valid():
        return _form(request, form, kind)
    fields = form.cleaned_data
    from_now = fields.pop("start") == "now"
    config = Wanted(name="", kind=kind).with_changes(fields)
    try:
        created = create_destination(config, from_now=from_now, by=request.user)
    except StreamingRefused as error:
        return _form(request, _with_error(form, error), kind)
    messages.success(request, f"Started streaming the audit log to {created.name}.")
    return redirect("audit:destination", pk=created.pk)


@never_cache
@require_safe
@login_required
def destination(request: HttpRequest, pk: int) -> HttpResponse:
    """``/audit/destinations/<pk>/``: status, undelivered events and actions."""
    return _shown(request, _visible(request, pk))


@never_cache
@require_safe
@login_required
def live(request: HttpRequest, pk: int) -> HttpResponse:
    """``/audit/destinations/<pk>/live/``: the polled status fragment."""
    dest = _visible(request, pk)
    return render(request, "audit/streaming/live.html", _context(request, dest))


@never_cache
@require_http_methods(["GET", "HEAD", "POST"])
@login_required
def change(request: HttpRequest, pk: int) -> HttpResponse:
    """``/audit/destinations/<pk>/change/``: edit the configuration."""
    _ensure_may_change(request)
    dest = _visible(request, pk)
    if request.method != "POST":
        initial = {name: getattr(dest, name) for name in CONFIGURED}
        return _form(
            request, DestinationForm(dest.kind, initial=initial, is_new=False), dest.kind, dest
        )
    form = DestinationForm(dest.kind, request.POST, is_new=False)
    if not form.is_valid():
        return _form(request, form, dest.kind, dest)
    try:
        changed = change_destination(pk, form.cleaned_data, by=request.user)
    except StreamingRefused as error:
        return _form(request, _with_error(form, error), dest.kind, dest)
    messages.success(request, f"Updated {changed}.")
    return redirect("audit:destination", pk=pk)


@require_POST
@login_required
def pause(request: HttpRequest, pk: int) -> HttpResponse:
    """``/audit/destinations/<pk>/pause/``."""
    form = PauseForm(request.POST)
    reason = form.cleaned_data["why"] if form.is_valid() else ""
    return _do(
        request, pk, lambda: pause_destination(pk, why=reason, by=request.user), "Streaming paused."
    )


@require_POST
@login_required
def resume(request: HttpRequest, pk: int) -> HttpResponse:
    """``/audit/destinations/<pk>/resume/``."""
    return _do(request, pk, lambda: resume_destination(pk, by=request.user), "Streaming resumed.")


@require_POST
@login_required
def replay(request: HttpRequest, pk: int) -> HttpResponse:
    """``/audit/destinations/<pk>/replay/``."""
    form = ReplayForm(request.POST, reached=0)
    index = form.cleaned_data["from_index"] if form.is_valid() else -1
    return _do(
        request,
        pk,
        lambda: replay_destination(pk, from_index=index, by=request.user),
        f"Replaying the audit log from entry {index}.",
    )


@require_POST
@login_required
def test(request: HttpRequest, pk: int) -> HttpResponse:
    """``/audit/destinations/<pk>/test/``."""
    return _do(
        request,
        pk,
        lambda: ask_for_test(pk, by=request.user),
        "Test event queued. The result will appear below.",
    )


@require_POST
@login_required
def again(request: HttpRequest, pk: int) -> HttpResponse:
    """``/audit/destinations/<pk>/again/``: retry one or all undelivered events."""
    indexes = _named(LetterForm(request.POST))
    return _do(
        request,
        pk,
        lambda: send_again(pk, indexes=indexes, by=request.user),
        "Undelivered events queued for retry.",
    )


@never_cache
@require_http_methods(["GET", "HEAD", "POST"])
@login_required
def dismiss(request: HttpRequest, pk: int) -> HttpResponse:
    """``/audit/destinations/<pk>/dismiss/``: dismiss one or all undelivered events, with a reason."""
    _ensure_may_change(request)
    dest = _visible(request, pk)
    if request.method != "POST":
        return _ask_why(request, dest, DismissForm(initial={"index": request.GET.get("index")}))
    form = DismissForm(request.POST)
    if not form.is_valid():
        return _ask_why(request, dest, form)
    try:
        count = dismiss_letters(
            pk, indexes=_named(form), why=form.cleaned_data["why"], by=request.user
        )
    except StreamingRefused as error:
        return _ask_why(request, dest, _with_error(form, error))
    noun = "event" if count == 1 else "events"
    messages.success(request, f"Dismissed {count} undelivered {noun} for {dest}.")
    return redirect("audit:destination", pk=pk)


@require_POST
@login_required
def remove(request: HttpRequest, pk: int) -> HttpResponse:
    """``/audit/destinations/<pk>/remove/``."""
    dest = _visible(request, pk)
    response = _do(request, pk, lambda: remove_destination(pk, by=request.user), f"Removed {dest}.")
    return (
        response if Destination.objects.filter(pk=pk).exists() else redirect("audit:destinations")
    )


def _do(
    request: HttpRequest, pk: int, action: Callable[[], Any], success_message: str
) -> HttpResponse:
    """Run an action and return to the destination's page with a success or error message."""
    dest = _visible(request, pk)
    try:
        action()
    except StreamingNotAllowed as error:
        raise PermissionDenied(error.sentence) from error
    except StreamingRefused as error:
        messages.error(request, error.sentence)
        return _shown(request, dest, status=HTTPStatus.UNPROCESSABLE_ENTITY)
    messages.success(request, success_message)
    return redirect("audit:destination", pk=pk)


def _ensure_may_look(request: HttpRequest) -> None:
    if not reach_of(request.user).whole:
        raise Http404


def _ensure_may_change(request: HttpRequest) -> None:
    _ensure_may_look(request)
    try:
        ensure_may_stream(request.user)
    except StreamingNotAllowed as error:
        raise PermissionDenied(error.sentence) from error


def _visible(request: HttpRequest, pk: int) -> Destination:
    _ensure_may_look(request)
    dest = Destination.objects.filter(pk=pk).first() if pk <= LARGEST else None
    if dest is None:
        raise Http404
    return dest


def _named(form: LetterForm) -> list[int] | None:
    """Return the selected index as a list. None means all, and an invalid index selects nothing."""
    if not form.is_valid() and "index" in form.errors:
        return []
    index = form.cleaned_data["index"]
    return None if index is None else [index]


def _ask_why(request: HttpRequest, dest: Destination, form: DismissForm) -> HttpResponse:
    index = form["index"].value()
    dead_letters = dest.dead_letters.open().filter(again_at=None)
    indexes = _named(LetterForm({"index": index}))
    if indexes is not None:
        dead_letters = dead_letters.filter(index__in=indexes)
    context = {
        "destination": dest,
        "form": form,
        "letters": list(dead_letters[:LETTERS_SHOWN]),
        "count": dead_letters.count(),
    }
    status = HTTPStatus.UNPROCESSABLE_ENTITY if form.errors else HTTPStatus.OK
    return render(request, "audit/streaming/dismiss.html", context, status=status)


def _with_error(form: F, error: StreamingRefused) -> F:
    form.add_error(error.field if error.field in form.fields else None, error.sentence)
    return form


def _form(
    request: HttpRequest, form: Form, kind: str, dest: Destination | None = None
) -> HttpResponse:
    status = HTTPStatus.UNPROCESSABLE_ENTITY if form.errors else HTTPStatus.OK
    context = {"form": form, "kind": DestinationKind(kind), "destination": dest}
    return render(request, "audit/streaming/set_up.html", context, status=status)


def _shown(request: HttpRequest, dest: Destination, *, status: int = HTTPStatus.OK) -> HttpResponse:
    context = _context(request, dest)
    return render(request, "audit/streaming/destination.html", context, status=status)


def _context(request: HttpRequest, dest: Destination) -> dict[str, Any]:
    lag = lags([dest]).get(dest.pk, Lag())
    dead_letters = list(dest.dead_letters.open()[:LETTERS_SHOWN])
    return {
        "destination": dest,
        "lag": lag,
        "standing": health_of(dest, lag),
        "letters": dead_letters,
        "may_change": may_stream(request.user),
        "pause_form": PauseForm(),
        "replay_form": ReplayForm(reached=dest.next_index),
    }
