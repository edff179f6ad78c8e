"""Audit log pages. Viewing them is itself audited, once per hour.

``?verify`` verifies the displayed events.
"""

from http import HTTPStatus
from typing import Any, Final

import orjson
from django.contrib.auth.decorators import login_required
from django.http import Http404, HttpRequest, HttpResponse
from django.shortcuts import render
from django.urls import reverse
from django.views.decorators.http import require_safe

from assurance.addresses import address_of
from assurance.log.differences import differences_of, other_facts
from assurance.log.filtering import events_within, found_within
from assurance.log.forms import EventFilter
from assurance.log.found import MOST_WAITING
from assurance.log.found_page import page_of_found
from assurance.log.proving import ProvenPage, prove, prove_all
from assurance.saved_views.pages import views_for
from assurance.saved_views.queries import query_of
from audit.actions.record_reading import Way, record_reading
from audit.models import Event
from audit.paging import LARGEST_ID, LogPage, asked_for, neighbours, page_of
from audit.parts import part_of
from audit.sealing import NotSealed, proof_of, with_sealing
from audit.sentences import with_sentences
from audit.times import in_utc
from catalog.log_readers import Reach, reach_of

SECOND_ROW: Final = ("type", "outcome", "seal", "stream", "token", "since", "until", "order")
"""Filters that stay collapsed unless one of them is in use."""


@require_safe
@login_required
def events(request: HttpRequest) -> HttpResponse:
    """``/audit/``: the filtered audit log."""
    reach = reach_of(request.user)
    form = EventFilter(reach, request.GET)
    context = {
        "filter": form,
        "reach": reach,
        "is_filtered": any(request.GET.get(name) for name in form.fields),
        "has_more": any(request.GET.get(name) for name in SECOND_ROW),
    }
    if form.is_valid():
        page, overlooked = _page(request, reach, form.cleaned_data)
        status = HTTPStatus.OK
    else:
        page, overlooked, status = LogPage([]), False, HTTPStatus.UNPROCESSABLE_ENTITY
    views = views_for(request, reach)
    context |= {
        "log": page,
        "entries": _with_addresses(page.events),
        "overlooked": MOST_WAITING if overlooked else 0,
        "verified": _verified(request, page),
        "verify_url": _to_verify(request),
        "query": query_of(request.GET),
        "views": views,
        "own_views": [row for row in views if row["is_own"]],
        **neighbours(request, page),
    }
    response = render(request, "audit/events.html", context, status=status)
    if form.is_valid() and (reach.whole or reach.projects):
        filters = form.cleaned_data
        _record_reading(request, filters, filters["project"] or None)
    return response


@require_safe
@login_required
def stream(request: HttpRequest, name: str) -> HttpResponse:
    """``/audit/streams/<name>/``: all events of one object, in sequence."""
    visible = events_within(reach_of(request.user), {"stream": name})
    page = page_of([visible], oldest_first=True, **asked_for(request))
    if not page.events:
        raise Http404
    context = {
        "stream": name,
        "log": page,
        "entries": _with_addresses(page.events),
        "address": address_of(page.events[0]),
        "label": part_of(page.events[0].facts, "object").get("label", name),
        "verified": _verified(request, page),
        "verify_url": _to_verify(request),
        **neighbours(request, page),
    }
    response = render(request, "audit/stream.html", context)
    _record_reading(request, {"stream": name}, page.events[0].project)
    return response


@require_safe
@login_required
def event(request: HttpRequest, pk: int) -> HttpResponse:
    """``/audit/events/<pk>/``: one event, including the hashed bytes."""
    audit_event = _readable(request, pk)
    [annotated] = with_sentences([audit_event])
    with_sealing([annotated])
    raw = bytes(annotated.entry)
    context = {
        "event": annotated,
        "address": address_of(annotated),
        "entry": _indented(raw),
        "size": len(raw),
        "leaf_hash": bytes(annotated.leaf_hash).hex(),
        "recorded_at": in_utc(annotated.recorded_at),
        "command": f"(printf '\\000'; cat {_file_name(annotated)}) | sha256sum",
        "facts": annotated.facts,
        "private": _private(annotated),
        "previous": _neighbour(annotated, -1),
        "next": _neighbour(annotated, 1),
        "differences": differences_of(annotated.facts),
        "others": other_facts(annotated.facts),
        "proven": prove(annotated) if "verify" in request.GET else None,
    }
    response = render(request, "audit/event.html", context)
    _record_reading(request, {"event": annotated.uid}, annotated.project)
    return response


@require_safe
@login_required
def entry(request: HttpRequest, pk: int) -> HttpResponse:
    """``/audit/events/<pk>/entry/``: download the hashed bytes."""
    audit_event = _readable(request, pk)
    name = _file_name(audit_event)
    _record_reading(request, {"event": audit_event.uid}, audit_event.project)
    return HttpResponse(
        bytes(audit_event.entry),
        content_type="application/json",
        headers={"Content-Disposition": f'attachment; filename="{name}"'},
    )


@require_safe
@login_required
def proof(request: HttpRequest, pk: int) -> HttpResponse:
    """``/audit/events/<pk>/proof/``: download a ``.tlog-proof`` for offline verification."""
    audit_event = _readable(request, pk)
    try:
        content = proof_of(audit_event)
    except NotSealed as error:
        return _no_proof(request, audit_event, str(error), HTTPStatus.CONFLICT)
    except OSError:
        message = "Cannot create a proof because the published log is unavailable."
        return _no_proof(request, audit_event, message, HTTPStatus.SERVICE_UNAVAILABLE)
    name = f'attachment; filename="{audit_event.uid}.tlog-proof"'
    return HttpResponse(
        content,
        content_type="text/plain; charset=utf-8",
        headers={"Content-Disposition": name},
    )


def _record_reading(request: HttpRequest, filters: dict[str, Any], project: str | None) -> None:
    record_reading(Way.PAGES, by=request.user, wanted=filters, project=project)


def _no_proof(request: HttpRequest, audit_event: Event, sentence: str, status: int) -> HttpResponse:
    return render(
        request, "audit/no_proof.html", {"event": audit_event, "why": sentence}, status=status
    )


def _verified(request: HttpRequest, page: LogPage) -> ProvenPage | None:
    is_requested = "verify" in request.GET and page.events
    return ProvenPage(prove_all(page.events)) if is_requested else None


def _to_verify(request: HttpRequest) -> str:
    query = request.GET.copy()
    query["verify"] = "1"
    return f"{request.path}?{query.urlencode()}"


def _file_name(audit_event: Event) -> str:
    return f"event-{audit_event.pk}.json"


def _page(request: HttpRequest, reach: Reach, filters: dict[str, Any]) -> tuple[LogPage, bool]:
    """Return the page, and whether the search skipped unindexed events."""
    matches = found_within(reach, filters)
    oldest_first = filters["order"] == "log"
    page = page_of_found(matches, oldest_first=oldest_first, **asked_for(request))
    return page, matches.overlooked


def _with_addresses(page_events: list[Event]) -> list[tuple[Event, str]]:
    return [(item, address_of(item)) for item in page_events]


def _readable(request: HttpRequest, pk: int) -> Event:
    audit_event = Event.objects.filter(pk=pk).first() if pk <= LARGEST_ID else None
    if audit_event is None or not reach_of(request.user).includes(audit_event.project):
        raise Http404
    return audit_event


def _neighbour(audit_event: Event, step: int) -> str:
    """Return the URL of the adjacent event in the same stream and project, if there is one."""
    adjacent = Event.objects.filter(
        stream=audit_event.stream,
        stream_seq=audit_event.stream_seq + step,
        project=audit_event.project,
    )
    pk = adjacent.values_list("pk", flat=True).first()
    return reverse("audit:event", args=[pk]) if pk else ""


def _indented(entry: bytes) -> str:
    try:
        return orjson.dumps(orjson.loads(entry), option=orjson.OPT_INDENT_2).decode()
    except (
        TypeError,
        ValueError,
    ):  # entries written directly to the database can be nested arbitrarily deep
        return entry.decode(errors="replace")


def _private(audit_event: Event) -> list[tuple[str, str, str]]:
    """Return (field, value, commitment) for each private field. Erased values are empty."""
    disclosed: dict[str, str] = audit_event.disclosed  # type: ignore[attr-defined]  # by with_sentences
    commitments = part_of(audit_event.facts, "private")
    return [
        (name, disclosed.get(name, ""), commitment)
        for name, commitment in sorted(commitments.items())
    ]
