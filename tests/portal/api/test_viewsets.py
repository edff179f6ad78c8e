"""The defaults and checks of the base class for view sets."""

from datetime import timedelta

import pytest
from django.core.exceptions import ImproperlyConfigured
from django.urls import path
from django.utils import timezone
from drf_spectacular.generators import SchemaGenerator
from rest_framework import serializers
from rest_framework.response import Response
from rest_framework.test import APIRequestFactory, force_authenticate

from catalog.api.endpoint import BaseApiView
from catalog.api.viewsets import BaseViewSet, Delete, Get, Post
from catalog.models import ApiToken, User
from catalog.models import TokenScope as Scope
from tests.isolation.crawler import all_routes


class NoteSerializer(serializers.Serializer):
    text = serializers.CharField()


class NoteViewSet(BaseViewSet):
    tag = "release notes"
    serializer_class = NoteSerializer
    throttle_classes = ()

    @Get("List notes")
    def list(self, request):
        return Response()

    @Post("Create a note", status=201)
    def create(self, request):
        return Response(status=201)

    @Post("Approve the notes", name="approve_notes", tag="approvals", scope=Scope.APPROVE)
    def approve(self, request):
        return Response()

    @Delete("Delete the notes", status=204)
    def destroy(self, request):
        return Response(status=204)


def send(view, method, scope):
    request = APIRequestFactory().generic(method, "/")
    token = ApiToken(scopes=[scope], expires_at=timezone.now() + timedelta(days=90))
    token.created_at = timezone.now()
    force_authenticate(request, User(username="olga"), token)
    return view(request)


def describe(*handler_names):
    patterns = [path("notes/", NoteViewSet.as_route(*handler_names))]
    return SchemaGenerator(patterns=patterns).get_schema(public=True)["paths"]["/notes/"]


@pytest.mark.parametrize(
    ("handler", "method", "required"),
    [
        ("list", "GET", Scope.READ),
        ("list", "HEAD", Scope.READ),
        ("create", "POST", Scope.ADMIN),
        ("destroy", "DELETE", Scope.ADMIN),
        ("approve", "POST", Scope.APPROVE),
    ],
)
def test_handler_accepts_only_its_scope(handler, method, required):
    view = NoteViewSet.as_route(handler)
    accepted = [scope for scope in Scope if send(view, method, scope).status_code != 403]
    assert accepted == [required]


def test_write_does_not_inherit_the_scope_of_a_second_base_class():
    class ChangeEndpoint(BaseApiView):
        required_scope = Scope.CHANGES

    class ChangeViewSet(BaseViewSet, ChangeEndpoint):
        tag = "changes"

        @Delete("Delete the changes", status=204)
        def destroy(self, request):
            return Response(status=204)

    response = send(ChangeViewSet.as_route("destroy"), "DELETE", Scope.CHANGES)
    assert response.status_code == 403


def test_route_serves_only_its_own_handlers():
    response = send(NoteViewSet.as_route("list", "create"), "DELETE", Scope.ADMIN)
    assert (response.status_code, response["Allow"]) == (405, "GET, POST, HEAD, OPTIONS")


def test_schema_uses_the_defaults_of_the_view_set():
    operations = describe("list", "create", "destroy")
    read, write = operations["get"], operations["post"]
    assert (read["operationId"], read["x-scope"]) == ("release_notes_list", "read")
    assert (write["operationId"], write["x-scope"]) == ("release_notes_create", "admin")
    assert read["tags"] == write["tags"] == ["release notes"]
    assert "/PaginatedNoteList'" in str(read["responses"]["200"])
    assert "/Note'" in str(write["responses"]["201"])
    assert "content" not in operations["delete"]["responses"]["204"]


def test_operation_overrides_the_defaults():
    operation = describe("approve")["post"]
    assert operation["operationId"] == "approve_notes"
    assert (operation["tags"], operation["x-scope"]) == (["approvals"], "approve")


@pytest.mark.parametrize(
    ("handlers", "message"),
    [(("create", "approve"), "repeats a method"), (("approve", "destroy"), "differ in scope")],
)
def test_ambiguous_route_is_rejected(handlers, message):
    with pytest.raises(ImproperlyConfigured, match=message):
        NoteViewSet.as_route(*handlers)


@pytest.mark.parametrize(
    ("name", "status", "message"),
    [
        ("delete", 204, "named after an HTTP method"),
        ("settings", 204, "hides an attribute"),
        ("request", 204, "hides an attribute"),
        ("create", 201, "declares no response"),
    ],
)
def test_invalid_handler_is_rejected(name, status, message):
    handler = Post("Do something", status=status)(lambda *_: Response())
    with pytest.raises(ImproperlyConfigured, match=message):
        type("InvalidViewSet", (BaseViewSet,), {"tag": "notes", name: handler})


def test_every_operation_is_routed_with_its_method_and_scope():
    declared, routed = set(), set()
    for route in all_routes():
        if not hasattr(route.view, "actions"):
            continue
        view_set = route.view.cls
        view = view_set(**route.view.initkwargs)
        for name, attribute in vars(view_set).items():
            if hasattr(attribute, "operation"):
                declared.add((view_set, name, attribute.operation.method))
        for method in route.methods:
            name = route.view.actions[method]
            routed.add((view_set, name, method))
            if method != "get":
                scope = getattr(view_set, name).operation.scope or view_set.required_scope
                assert view.required_scope == scope, route.pattern
    assert routed
    assert routed == declared
