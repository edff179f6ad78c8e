"""Streaming destination pages.

Users who can read the whole audit log can view them. Only administrators can make changes.
"""

from collections.abc import Callable
from http import HTTPStatus
from typing import Any, Final

from django.contrib import messages
from django.contrib.auth.decorators import login_required
from django.core.exceptions import PermissionDenied
from django.forms import Form
from django.http import Http404, HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.views.decorators.cache import never_cache
from django.views.decorators.http import require_http_methods, require_POST, require_safe

from assurance.destinations.actions.create import create_destination
from assurance.destinations.actions.dismiss import dismiss_dead_letters
from assurance.destinations.actions.pause import pause_destination
from assurance.destinations.actions.remove import remove_destination
from assurance.destinations.actions.replay import replay_destination
from assurance.destinations.actions.request_test import request_test_event
from assurance.destinations.actions.resume import resume_destination
from assurance.destinations.actions.retry import retry_dead_letters
from assurance.destinations.actions.update import update_destination
from assurance.destinations.forms import (
    MAX_BIGINT,
    DeadLetterForm,
    DestinationForm,
    DismissForm,
    PauseForm,
    ReplayForm,
)
from assurance.destinations.health import get_destination_health
from assurance.destinations.permissions import can_manage_destinations, require_destination_manager
from audit.streaming.errors import StreamingError, StreamingPermissionDenied
from audit.streaming.lag import StreamingLag, get_streaming_lags
from audit.streaming.models import CONFIGURABLE_FIELDS, Destination, DestinationKind
from audit.streaming.spec import DestinationSpec
from catalog.access.audit_log_readers import get_audit_scope
from common.forms.outdated import OPENED_VALUES, reject_if_outdated

MAX_DEAD_LETTERS_SHOWN: Final = 50
_KIND_DESCRIPTIONS: Final = (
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
def destination_list(request: HttpRequest) -> HttpResponse:
    """``/audit/destinations/``: all destinations and their lag."""
    _require_viewer(request)
    all_destinations = list(Destination.objects.all())
    lag_by_id = get_streaming_lags(all_destinations)
    rows = [
        {
            "destination": dest,
            "lag": lag_by_id[dest.pk],
            "standing": get_destination_health(dest, lag_by_id[dest.pk]),
        }
        for dest in all_destinations
    ]
    context = {
        "rows": rows,
        "may_change": can_manage_destinations(request.user),
        "kinds": _KIND_DESCRIPTIONS,
    }
    return render(request, "assurance/streaming/destinations.html", context)


@never_cache
@require_http_methods(["GET", "HEAD", "POST"])
@login_required
def destination_create(request: HttpRequest, kind: str) -> HttpResponse:
    """``/audit/destinations/new/<kind>/``: create a destination."""
    _require_editor(request)
    if kind not in DestinationKind.values:
        raise Http404
    if request.method != "POST":
        return _render_form(request, DestinationForm(kind, is_new=True), kind)
    form = DestinationForm(kind, request.POST, is_new=True)
    if not form.is_valid():
        return _render_form(request, form, kind)
    fields = form.cleaned_data
    from_now = fields.pop("start") == "now"
    config = DestinationSpec(name="", kind=kind).with_changes(fields)
    try:
        created = create_destination(config, from_now=from_now, by=request.user)
    except StreamingError as error:
        return _render_form(request, _add_form_error(form, error), kind)
    messages.success(request, f"Started streaming the audit log to {created.name}.")
    return redirect("audit:destination", pk=created.pk)


@never_cache
@require_safe
@login_required
def destination_detail(request: HttpRequest, pk: int) -> HttpResponse:
    """``/audit/destinations/<pk>/``: status, undelivered events and actions."""
    return _render_detail(request, _get_destination(request, pk))


@never_cache
@require_safe
@login_required
def destination_status(request: HttpRequest, pk: int) -> HttpResponse:
    """``/audit/destinations/<pk>/live/``: the polled status fragment."""
    dest = _get_destination(request, pk)
    return render(request, "assurance/streaming/status.html", _build_context(request, dest))


@never_cache
@require_http_methods(["GET", "HEAD", "POST"])
@login_required
def destination_edit(request: HttpRequest, pk: int) -> HttpResponse:
    """``/audit/destinations/<pk>/change/``: edit the configuration."""
    _require_editor(request)
    dest = _get_destination(request, pk)
    data = request.POST if request.method == "POST" else None
    initial = {name: getattr(dest, name) for name in CONFIGURABLE_FIELDS}
    form = reject_if_outdated(DestinationForm(dest.kind, data, initial=initial, is_new=False))
    if not form.is_valid():
        return _render_form(request, form, dest.kind, dest)
    del form.cleaned_data[OPENED_VALUES]
    try:
        changed = update_destination(pk, form.cleaned_data, by=request.user)
    except StreamingError as error:
        return _render_form(request, _add_form_error(form, error), dest.kind, dest)
    messages.success(request, f"Updated {changed}.")
    return redirect("audit:destination", pk=pk)


@require_POST
@login_required
def destination_pause(request: HttpRequest, pk: int) -> HttpResponse:
    """``/audit/destinations/<pk>/pause/``."""
    form = PauseForm(request.POST)
    reason = form.cleaned_data["why"] if form.is_valid() else ""
    return _run_action(
        request, pk, lambda: pause_destination(pk, why=reason, by=request.user), "Streaming paused."
    )


@require_POST
@login_required
def destination_resume(request: HttpRequest, pk: int) -> HttpResponse:
    """``/audit/destinations/<pk>/resume/``."""
    return _run_action(
        request, pk, lambda: resume_destination(pk, by=request.user), "Streaming resumed."
    )


@require_POST
@login_required
def destination_replay(request: HttpRequest, pk: int) -> HttpResponse:
    """``/audit/destinations/<pk>/replay/``."""
    form = ReplayForm(request.POST, reached=0)
    index = form.cleaned_data["from_index"] if form.is_valid() else -1
    return _run_action(
        request,
        pk,
        lambda: replay_destination(pk, from_index=index, by=request.user),
        f"Replaying the audit log from entry {index}.",
    )


@require_POST
@login_required
def destination_test(request: HttpRequest, pk: int) -> HttpResponse:
    """``/audit/destinations/<pk>/test/``."""
    return _run_action(
        request,
        pk,
        lambda: request_test_event(pk, by=request.user),
        "Test event queued. The result will appear below.",
    )


@require_POST
@login_required
def dead_letters_retry(request: HttpRequest, pk: int) -> HttpResponse:
    """``/audit/destinations/<pk>/again/``: retry one or all undelivered events."""
    indexes = _get_selected_indexes(DeadLetterForm(request.POST))
    return _run_action(
        request,
        pk,
        lambda: retry_dead_letters(pk, indexes=indexes, by=request.user),
        "Undelivered events queued for retry.",
    )


@never_cache
@require_http_methods(["GET", "HEAD", "POST"])
@login_required
def dead_letters_dismiss(request: HttpRequest, pk: int) -> HttpResponse:
    """``/audit/destinations/<pk>/dismiss/``: dismiss one or all undelivered events, with a reason."""
    _require_editor(request)
    dest = _get_destination(request, pk)
    if request.method != "POST":
        return _render_dismiss_form(
            request, dest, DismissForm(initial={"index": request.GET.get("index")})
        )
    form = DismissForm(request.POST)
    if not form.is_valid():
        return _render_dismiss_form(request, dest, form)
    try:
        count = dismiss_dead_letters(
            pk, indexes=_get_selected_indexes(form), why=form.cleaned_data["why"], by=request.user
        )
    except StreamingError as error:
        return _render_dismiss_form(request, dest, _add_form_error(form, error))
    noun = "event" if count == 1 else "events"
    messages.success(request, f"Dismissed {count} undelivered {noun} for {dest}.")
    return redirect("audit:destination", pk=pk)


@require_POST
@login_required
def destination_remove(request: HttpRequest, pk: int) -> HttpResponse:
    """``/audit/destinations/<pk>/remove/``."""
    dest = _get_destination(request, pk)
    response = _run_action(
        request, pk, lambda: remove_destination(pk, by=request.user), f"Removed {dest}."
    )
    return (
        response if Destination.objects.filter(pk=pk).exists() else redirect("audit:destinations")
    )


def _run_action(
    request: HttpRequest, pk: int, action: Callable[[], Any], success_message: str
) -> HttpResponse:
    dest = _get_destination(request, pk)
    try:
        action()
    except StreamingPermissionDenied as error:
        raise PermissionDenied(error.message) from error
    except StreamingError as error:
        messages.error(request, error.message)
        return _render_detail(request, dest, status=HTTPStatus.UNPROCESSABLE_ENTITY)
    messages.success(request, success_message)
    return redirect("audit:destination", pk=pk)


def _require_viewer(request: HttpRequest) -> None:
    if not get_audit_scope(request.user).is_global:
        raise Http404


def _require_editor(request: HttpRequest) -> None:
    _require_viewer(request)
    try:
        require_destination_manager(request.user)
    except StreamingPermissionDenied as error:
        raise PermissionDenied(error.message) from error


def _get_destination(request: HttpRequest, pk: int) -> Destination:
    _require_viewer(request)
    dest = Destination.objects.filter(pk=pk).first() if pk <= MAX_BIGINT else None
    if dest is None:
        raise Http404
    return dest


def _get_selected_indexes(form: DeadLetterForm) -> list[int] | None:
    """Return the selected index as a list. None means all, and an invalid index selects nothing."""
    if not form.is_valid() and "index" in form.errors:
        return []
    index = form.cleaned_data["index"]
    return None if index is None else [index]


def _render_dismiss_form(
    request: HttpRequest, dest: Destination, form: DismissForm
) -> HttpResponse:
    index = form["index"].value()
    dead_letters = dest.dead_letters.open().filter(again_at=None)
    indexes = _get_selected_indexes(DeadLetterForm({"index": index}))
    if indexes is not None:
        dead_letters = dead_letters.filter(index__in=indexes)
    context = {
        "destination": dest,
        "form": form,
        "letters": list(dead_letters[:MAX_DEAD_LETTERS_SHOWN]),
        "count": dead_letters.count(),
    }
    status = HTTPStatus.UNPROCESSABLE_ENTITY if form.errors else HTTPStatus.OK
    return render(request, "assurance/streaming/dismiss.html", context, status=status)


def _add_form_error[F: Form](form: F, error: StreamingError) -> F:
    form.add_error(error.field if error.field in form.fields else None, error.message)
    return form


def _render_form(
    request: HttpRequest, form: Form, kind: str, dest: Destination | None = None
) -> HttpResponse:
    status = HTTPStatus.UNPROCESSABLE_ENTITY if form.errors else HTTPStatus.OK
    context = {"form": form, "kind": DestinationKind(kind), "destination": dest}
    return render(request, "assurance/streaming/destination_form.html", context, status=status)


def _render_detail(
    request: HttpRequest, dest: Destination, *, status: int = HTTPStatus.OK
) -> HttpResponse:
    context = _build_context(request, dest)
    return render(request, "assurance/streaming/destination.html", context, status=status)


def _build_context(request: HttpRequest, dest: Destination) -> dict[str, Any]:
    lag = get_streaming_lags([dest]).get(dest.pk, StreamingLag())
    dead_letters = list(dest.dead_letters.open()[:MAX_DEAD_LETTERS_SHOWN])
    return {
        "destination": dest,
        "lag": lag,
        "standing": get_destination_health(dest, lag),
        "letters": dead_letters,
        "may_change": can_manage_destinations(request.user),
        "pause_form": PauseForm(),
        "replay_form": ReplayForm(reached=dest.next_index),
    }
