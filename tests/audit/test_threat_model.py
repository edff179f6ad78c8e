"""Every threat in the threat model cites a test, and every cited test exists."""

import ast
import re
from pathlib import Path

import pytest

CHECKOUT = Path(__file__).resolve().parents[2]
TEXT = (CHECKOUT / "docs/internals/threat-model.md").read_text(encoding="utf-8")
CITED_TEST = re.compile(r"`(test_\w+)`")


def defined_functions():
    names = set()
    for file in (CHECKOUT / "tests").rglob("test_*.py"):
        for node in ast.walk(ast.parse(file.read_text(encoding="utf-8"))):
            if isinstance(node, ast.FunctionDef):
                names.add(node.name)
    return names


def threat_rows():
    sections = TEXT.split("\n## ")[1:]
    for section in sections:
        for line in section.splitlines():
            if line.startswith("|") and "---" not in line and not line.startswith("| Threat "):
                yield line


def test_every_threat_cites_a_test():
    lines = list(threat_rows())
    assert len(lines) > 45
    assert [line for line in lines if not CITED_TEST.search(line)] == []


@pytest.mark.slow
@pytest.mark.integration
def test_every_cited_test_exists():
    assert set(CITED_TEST.findall(TEXT)) - defined_functions() == set()


def test_undetectable_threats_are_documented():
    assert len(re.findall(r"\*\*nothing\*\*", TEXT)) >= 6
