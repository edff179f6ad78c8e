"""Watch the SQL of the guarantee tests: which tables a decision reads, and which action writes them."""

import inspect
import sys
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from types import CodeType

import psycopg

from tests.guarantees.inputs.actions import get_actions
from tests.support.sql_tables import parse_tables

TABLES_FILE = Path(__file__).with_name("tables.txt")
INPUT_TABLES = frozenset(TABLES_FILE.read_text().split())
"""The tables that the evaluation, the clearance check and the executors read."""

_EXECUTOR_STEPS = {"advance", "dry_run", "render", "steps", "obstacles", "put_back"}
_PASSED_THROUGH = {__name__, "tests.support.row_order", "tests.support.sql_tables"}


def get_declaration(action):
    return getattr(action, "governed_by", None)


@cache
def _get_undeclared_actions() -> dict[CodeType, str]:
    actions = get_actions().items()
    return {
        inspect.unwrap(each).__code__: name for name, each in actions if not get_declaration(each)
    }


def _is_decision(module: str, function: str) -> bool:
    return (module, function) in {
        ("releases.evaluation.evaluator", "evaluate"),
        ("releases.clearance.check", "check_clearance"),
    } or (module.startswith("deployments.executors.") and function in _EXECUTOR_STEPS)


_problems: set[str] = set()
_execute = psycopg.Cursor.execute


def take_problems() -> list[str]:
    """Return the problems since the last call. A test that leaves any fails."""
    problems = sorted(_problems)
    _problems.clear()
    return problems


def check_and_execute(cursor, query, *args, **kwargs):
    read, written = parse_tables(query.decode() if isinstance(query, bytes) else str(query))
    if new := read - INPUT_TABLES:
        _check_read(new)
    if inputs := written & INPUT_TABLES:
        _check_write(inputs)
    return _execute(cursor, query, *args, **kwargs)


def _check_read(tables) -> None:
    for module, code in _walk_stack():
        if module.startswith("audit."):  # recording an event decides nothing
            return
        if _is_decision(module, code.co_name):
            _problems.update(
                f"{module}.{code.co_name} reads {table}. Add it to {TABLES_FILE}."
                for table in tables
            )
            return


def _check_write(tables) -> None:
    for _, code in _walk_stack():
        if name := _get_undeclared_actions().get(code):
            _problems.update(
                f"{name} writes {table}. Declare it with common.governance.governed."
                for table in tables
            )


def _walk_stack() -> Iterator[tuple[str, CodeType]]:
    """Yield the callers, innermost first, up to the test code that started the work."""
    frame = sys._getframe()
    while frame := frame.f_back:
        module = frame.f_globals.get("__name__", "")
        if module.startswith("tests.") and module not in _PASSED_THROUGH:
            return
        yield module, frame.f_code
