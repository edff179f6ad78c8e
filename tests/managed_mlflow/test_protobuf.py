"""Gatehouse's requests, and what it reads from the Databricks simulation, fit MLflow's protobufs."""

import re
from uuid import uuid4

import pytest
from google.protobuf.json_format import ParseDict
from google.protobuf.message_factory import GetMessageClass
from mlflow.protos import (
    databricks_pb2,
    databricks_uc_registry_service_pb2,
    model_registry_pb2,
    service_pb2,
)

from deployments.executors.alias.executor import EXECUTOR
from deployments.runner.model_plots import import_due_plots
from tests.deployments.executors.alias.scenario import AliasScenario
from tests.models_registry.managed.scenario import connect_project, train
from tests.support.managed_mlflow import SERVICES, simulate


def find_method(request):
    modules = (databricks_uc_registry_service_pb2, model_registry_pb2, service_pb2)
    services = [row for module in modules for row in module.DESCRIPTOR.services_by_name.values()]
    path = re.sub(r"/m-\w+$", "/{model_id}", request.path.removeprefix("/api/2.0"))
    for method in (method for service in services for method in service.methods):
        for endpoint in method.GetOptions().Extensions[databricks_pb2.rpc].endpoints:
            if (endpoint.method, endpoint.path) == (request.method, path):
                return method
    raise AssertionError(f"MLflow has no route {request.method} {request.path}.")


def read_values(request, message):
    """A query string has only text, and does not show which fields are lists."""
    if request.method != "GET":
        return request.get_json()
    values = {}
    for name, texts in request.args.lists():
        if name == "allow_deleted" and "AWS4" in request.headers["Authorization"]:
            continue  # the open source server reads it beside the message (`_get_logged_model`)
        field = message.fields_by_name[name]
        parsed = [text == "true" if field.type == field.TYPE_BOOL else text for text in texts]
        values[name] = parsed if field.is_repeated else parsed[0]
    return values


@pytest.mark.parametrize("service", SERVICES)
def test_requests_have_only_known_routes_and_fields(
    cached_scenario, tracking_url, anna, settings, service
):
    settings.OUTGOING_ALLOWED_HOSTS = ["127.0.0.1"]
    name = f"prod.risk.m{uuid4().hex[:8]}"
    anna.model(name)
    for _ in range(9):
        train(anna, name, 0)
    with simulate(service, tracking_url) as connection:
        project = connect_project(cached_scenario.project, connection, name)
        project.sync()
        import_due_plots(project.registry.pk)
        cached_scenario.set_executor("alias", cached_scenario.production)
        assert EXECUTOR.test(cached_scenario.production.target).sentence.endswith("alias: 0.")
        AliasScenario(cached_scenario, project, anna, name).deploy(1)
        requests = [row for row in connection.server.seen if "/2.0/mlflow/" in row.path]
        methods = set()
        for request in requests:
            method = find_method(request)
            methods.add(method.name.lower())
            ParseDict(read_values(request, method.input_type), GetMessageClass(method.input_type)())
            if "/unity-catalog/" in request.path and request.method == "GET":
                answer = connection.server.respond(request).get_json()
                ParseDict(answer, GetMessageClass(method.output_type)())
    assert {"setregisteredmodelalias", "setmodelversiontag", "searchmodelversions"} <= methods
