"""Every action that writes an input of the decision to deploy declares why that is safe."""

import re

import pytest

from common.governance import Exemption, Safeguard
from releases.actions.lock_environment import lock_environment
from tests import factories
from tests.guarantees.inputs import recorder
from tests.guarantees.inputs.actions import APPS, CHECKOUT, get_actions
from tests.guarantees.inputs.recorder import INPUT_TABLES, get_declaration
from tests.guarantees.inputs.static_writes import UNKNOWN_TABLE, find_written_tables
from tests.support.sql_tables import get_all_tables


def test_an_action_has_a_declaration_if_and_only_if_it_can_write_an_input():
    undeclared, stale = {}, []
    for name, action in get_actions().items():
        inputs = find_written_tables(action) & {*INPUT_TABLES, UNKNOWN_TABLE}
        if inputs and not get_declaration(action):
            undeclared[name] = sorted(inputs)
        elif get_declaration(action) and not inputs:
            stale.append(name)
    assert undeclared == {}, "Declare these with common.governance.governed."
    assert stale == [], "These write no input. Remove their declarations."


def test_no_page_or_route_calls_a_system_only_action():
    modules = {
        name: re.compile(
            rf"^from {name.rpartition('.')[0]} import (\([^)]*|.*)\b{action.__name__}\b",
            re.MULTILINE,
        )
        for name, action in get_actions().items()
        if get_declaration(action) == Safeguard.SYSTEM_ONLY
    }
    entry_points = "\n".join(
        path.read_text()
        for app in APPS
        for path in app.rglob("*.py")
        if {"api", "views", "forms"} & set(path.relative_to(app).with_suffix("").parts)
    )
    assert [name for name, pattern in modules.items() if pattern.search(entry_points)] == []


@pytest.mark.parametrize("exemption", Exemption)
def test_each_exception_is_used_and_documented(exemption):
    assert exemption in map(get_declaration, get_actions().values())
    assert f"\n| {exemption} |" in (CHECKOUT / "docs/internals/guarantees.md").read_text()


def test_the_input_tables_exist():
    assert INPUT_TABLES - get_all_tables() == set()


def test_the_recorder_reports_an_undeclared_write(db, monkeypatch):
    undeclared = {lock_environment.__wrapped__.__code__: "lock_environment"}
    environment = factories.project().environments.first()
    monkeypatch.setattr(recorder, "_get_undeclared_actions", lambda: undeclared)
    lock_environment(environment, reason="An incident.", by=factories.admin())
    assert any(
        line.startswith("lock_environment writes releases_lock.")
        for line in recorder.take_problems()
    )


def test_the_recorder_reports_a_new_input(cached_scenario, monkeypatch):
    cached_scenario.set_executor("manual")
    monkeypatch.setattr(recorder, "INPUT_TABLES", INPUT_TABLES - {"releases_lock"})
    cached_scenario.request()
    assert any("evaluate reads releases_lock." in line for line in recorder.take_problems())
