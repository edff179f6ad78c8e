"""API for reading audit events."""

import re
from collections.abc import Mapping
from functools import reduce
from operator import or_
from typing import Any, Final

from django import forms
from django.db.models import F
from drf_spectacular.utils import extend_schema
from rest_framework import serializers
from rest_framework.exceptions import NotFound
from rest_framework.request import Request
from rest_framework.response import Response
from rest_framework.utils.urls import replace_query_param

from assurance.api.log_access import get_readable_events
from assurance.log.categories import CATEGORIES
from assurance.log.filtering import apply_filters, apply_search
from assurance.log.forms import EventCriteriaForm
from audit.actions.record_log_access import AccessChannel, record_log_access
from audit.models import Event, EventQuerySet, Pending
from audit.parts import get_facts_section
from audit.reading.descriptions import attach_descriptions, get_description_templates
from catalog.api.endpoint import BaseApiView
from catalog.api.json_list import clean_form
from common.public_url import build_public_url

DEFAULT_PAGE_SIZE: Final = 50
MAX_PAGE_SIZE: Final = 500
_NUMBER: Final = re.compile(r"[0-9]{1,18}")
_PSEUDONYM: Final = re.compile(r"[a-z]+_[0-9a-f]+")


class ActorSerializer(serializers.Serializer[Any]):
    """The actor's pseudonym, and their name unless it was erased."""

    id = serializers.CharField()
    name = serializers.CharField()


class EventSerializer(serializers.Serializer[Any]):
    """An audit event."""

    id = serializers.IntegerField()
    index = serializers.IntegerField(
        allow_null=True,
        help_text="The zero-based position in the log. Null until the event is sequenced.",
    )
    uid = serializers.UUIDField()
    type = serializers.CharField()
    sentence = serializers.CharField()
    recorded_at = serializers.DateTimeField()
    actor = ActorSerializer()
    outcome = serializers.CharField()
    project = serializers.CharField(allow_null=True)
    token = serializers.IntegerField(
        allow_null=True,
        help_text="The ID of the API token used. Null for the web UI and workers.",
    )
    stream = serializers.CharField()
    stream_seq = serializers.IntegerField()
    object = serializers.DictField()
    data = serializers.DictField()  # type: ignore[assignment]  # a field's name that the base class uses otherwise
    leaf_hash = serializers.CharField(help_text="SHA-256(0x00 || entry), hexadecimal.")


class EntrySerializer(EventSerializer):
    """An audit event with the exact bytes that were hashed."""

    entry = serializers.CharField()


class EventPageSerializer(serializers.Serializer[Any]):
    """A page of events. ``next`` is null on the last page."""

    next = serializers.URLField(allow_null=True)
    previous = serializers.URLField(
        allow_null=True, help_text="Always null, because the log is only paginated forward."
    )
    results = EventSerializer(many=True)


class _WholeNumberField(forms.IntegerField):
    def to_python(self, value: Any) -> int | None:
        if value is not None and not _NUMBER.fullmatch(value):
            raise forms.ValidationError("Enter a whole number.")
        return super().to_python(value)


class EventQueryForm(EventCriteriaForm):
    """The query parameters. Unlike on the page, an unknown type or token matches nothing."""

    project = forms.CharField(required=False, help_text="The project slug.")
    stream = forms.CharField(required=False, help_text="Such as `change-request/12` or `CR-12`.")
    type = forms.CharField(
        required=False, help_text="Such as `releases.approved`, or a category such as `approvals`."
    )
    actor = forms.CharField(required=False, help_text="The actor's pseudonym.")
    token = forms.IntegerField(required=False, help_text="The ID of an API token.")
    after = _WholeNumberField(required=False, help_text="Return events after this `index`.")
    page_size = _WholeNumberField(
        required=False,
        help_text=f"Events per page (default: {DEFAULT_PAGE_SIZE}, maximum: {MAX_PAGE_SIZE}).",
    )


class EventsView(BaseApiView):
    """``audit/events/``."""

    queryset = Event.objects.none()
    pagination_class = None
    filter_form_class = EventQueryForm

    @extend_schema(
        tags=["audit"],
        summary="List audit events",
        operation_id="audit_events_list",
        responses={200: EventPageSerializer},
        extensions={"x-scope": "read"},
    )
    def get(self, request: Request) -> Response:
        """Returns events in log order. Requires ``view_audit`` in a project or ``view_whole_audit``.

        Recent events that are not sequenced yet come last and have a null index.
        """
        params = request.query_params
        # Permission comes first, because validating ``person`` reveals who has an account.
        matching = get_readable_events(request.user, params.get("project"))
        criteria = clean_form(EventQueryForm(params))
        if "actor" in criteria:
            matching = matching.filter(actor=criteria["actor"])
        matching = reduce(or_, apply_search(apply_filters(matching, criteria), criteria).parts)
        size = min(criteria.get("page_size") or DEFAULT_PAGE_SIZE, MAX_PAGE_SIZE)
        events, has_more = _get_page(matching, criteria.get("after", -1), size)
        body = {
            "next": _build_next_url(request, events[-1]) if has_more else None,
            "previous": None,
            "results": [serialize_event(event) for event in attach_descriptions(events)],
        }
        project = params.get("project")
        record_log_access(
            AccessChannel.API,
            by=request.user,
            wanted=_get_recorded_filters(criteria),
            project=project,
        )
        return Response(body, headers=EventQueryForm.parse_period(params).headers)


def _get_page(events: EventQuerySet, after: int, size: int) -> tuple[list[Any], bool]:
    """Return the next sequenced events followed by pending ones, and whether more exist."""
    events = events.defer("entry").annotate(index=F("leaf__idx"))
    # Query pending events first. An event sequenced between the two queries then appears in both
    # results instead of in neither.
    pending = list(events.filter(pk__in=Pending.objects.values("pk")).order_by("pk")[:size])
    sequenced = list(events.filter(leaf__idx__gt=after).order_by("leaf__idx")[: size + 1])
    sequenced_ids = {event.pk for event in sequenced}
    rest = [event for event in pending if event.pk not in sequenced_ids]
    has_more = len(sequenced) > size
    return (sequenced[:size] if has_more else (sequenced + rest)[:size]), has_more


class EventView(BaseApiView):
    """``audit/events/{id}/``."""

    queryset = Event.objects.none()

    @extend_schema(
        tags=["audit"],
        summary="Get an audit event with its log entry",
        operation_id="audit_events_read",
        responses={200: EntrySerializer},
        extensions={"x-scope": "read"},
    )
    def get(self, request: Request, pk: int) -> Response:
        """``entry`` is the exact text that was hashed, and is authoritative."""
        result = (
            get_readable_events(request.user).filter(pk=pk).annotate(index=F("leaf__idx")).first()
        )
        if result is None:
            raise NotFound(f"Event {pk} does not exist, or you do not have access to it.")
        attach_descriptions([result])
        body = serialize_event(result) | {"entry": bytes(result.entry).decode()}
        criteria = {"event": result.uid}
        record_log_access(
            AccessChannel.API, by=request.user, wanted=criteria, project=result.project
        )
        return Response(body, headers={"Cache-Control": "no-transform"})  # clients hash the entry


def serialize_event(event: Any) -> dict[str, Any]:
    """Serialize an event that is annotated with its description and index."""
    return {
        "id": event.pk,
        "index": event.index,
        "uid": event.uid,
        "type": event.type,
        "sentence": event.sentence,
        "recorded_at": event.recorded_at,
        "actor": {"id": event.actor, "name": event.actor_name},
        "outcome": event.facts.get("outcome", ""),
        "project": event.project,
        "token": get_facts_section(event.facts, "source").get("token"),
        "stream": event.stream,
        "stream_seq": event.stream_seq,
        "object": get_facts_section(event.facts, "object"),
        "data": get_facts_section(event.facts, "data"),
        "leaf_hash": bytes(event.leaf_hash).hex(),
    }


def _get_recorded_filters(criteria: Mapping[str, Any]) -> dict[str, Any]:
    """Convert the criteria to the web filter's fields, dropping unrecognized values."""
    recorded = dict(criteria)
    if criteria.get("type") not in {*get_description_templates(), *CATEGORIES}:
        recorded.pop("type", None)
    if _PSEUDONYM.fullmatch(criteria.get("actor", "")):
        recorded["person"] = criteria["actor"]
    if not _NUMBER.fullmatch(str(criteria.get("token"))):
        recorded.pop("token", None)
    return recorded


def _build_next_url(request: Request, event: Any) -> str:
    return str(replace_query_param(build_public_url(request), "after", event.index))
