"""Every reason code is produced by a test, documented, and has a next step if someone can act."""

import ast
import re
from pathlib import Path

import pytest

from portal.help.manual import page_url
from releases.reasons import CODES, Blocker, Effect, Wait
from releases.reasons.codes.blockers import RETRIED_BLOCKERS

ROOT = Path(__file__).parents[3]
END_WITHOUT_ACTION = {
    *RETRIED_BLOCKERS, Blocker.GATE_PENDING, Blocker.LEGACY_BLOCKER, Wait.REGISTRY_UNAVAILABLE,
    Wait.QUEUED_BEHIND, Wait.EVALUATING, Wait.LEGACY_WAIT, Blocker.PENDING_ADDITIONS,
}  # fmt: skip


def test_every_code_is_produced_by_a_test():
    marks = (
        mark
        for path in (ROOT / "tests").rglob("test_*.py")
        for mark in re.findall(r"pytest\.mark\.reasons\(([^)]*)\)", path.read_text())
    )
    assert {code for mark in marks for code in re.findall(r'"(\w+)"', mark)} == set(CODES)


@pytest.mark.parametrize("code", CODES.values())
def test_code_has_a_next_step_and_a_reference_entry(code):
    reason = code()
    assert bool(reason.who) == bool(reason.next_step)
    assert reason.next_step or code.effect == Effect.NOTICE or code in END_WITHOUT_ACTION
    assert reason.help_path == f"{page_url('reference/reasons')}#{code}"
    assert f"### `{code}`" in (ROOT / "docs/reference/reasons.md").read_text()


def test_user_text_is_never_a_template():
    assert Wait.LOCKED("Locked: {quote}", quote="{0} {x.y} }{").message == "Locked: {0} {x.y} }{"
    groups = {type(code).__name__ for code in CODES.values()}
    for path in (
        path
        for app in ("releases", "deployments", "integrations")
        for path in (ROOT / app).rglob("*.py")
    ):
        source = path.read_text()
        for node in ast.walk(ast.parse(source)) if "releases.reasons" in source else ():
            if isinstance(node, ast.Call) and ast.unparse(node.func).rpartition(".")[0] in groups:
                assert all(isinstance(arg, ast.Constant | ast.Name) for arg in node.args), path
