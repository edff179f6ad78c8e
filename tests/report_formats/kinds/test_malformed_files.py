"""Every reader and every odd file: a sentence or facts that can be kept, never an unhandled error."""

import io
import json
import random
import re
from pathlib import Path

import pytest

from report_formats import EvidenceRejected
from report_formats.discovery import get_uploadable_kinds
from report_formats.outcomes import EvidenceOutcome
from report_formats.signatures.attestations import read_attestations
from tests.releases.evidence.test_vex_suppression import CSAF, CYCLONEDX, TRIVY, openvex
from tests.releases.signers import KeySigner, statement
from tests.report_formats.kinds.test_other_tools import REPORTS as OTHERS
from tests.report_formats.kinds.test_runner_formats import FORMS as RUNNERS
from tests.report_formats.kinds.test_sbom import FORMS as BOMS
from tests.report_formats.kinds.test_vulnerabilities import ONE_CRITICAL
from tests.report_formats.test_detection import REPORTS as SMALL

LIMIT = 4 * 1024 * 1024
KINDS = {kind.kind: kind for kind in get_uploadable_kinds()}
STORED = [
    json.loads(each.read_text("utf-8"))
    for each in (Path(__file__).parent / "reports").glob("*.json")
]
_FOUND = {"ruleId": "a", "level": "error", "kind": "fail", "properties": {"security-severity": "9"}}
_DRIVER = {"name": "s", "rules": [{"id": "a", "properties": {"security-severity": "9"}}]}
SAMPLES = [
    *STORED, {"version": "2.1.0", "runs": [{"tool": {"driver": _DRIVER}, "results": [_FOUND]}]},
    *SMALL.values(), *(each[1] for each in OTHERS.values()), *RUNNERS.values(), *BOMS.values(),
    *ONE_CRITICAL.values(), TRIVY, CSAF, CYCLONEDX, openvex(), KeySigner().sign(statement("a" * 64)),
    {"format_version": "1.0", "resource_changes": [{"address": "a", "change": {"actions": ["delete"]}}]},
    "TN:\nSF:a.c\nDA:1,1\nDA:2,0\nBRDA:1,0,0,1\nend_of_record\n",
    "mode: set\na.go:1.1,2.2 2 1\n",
    """<coverage line-rate="1"><packages><package><classes><class filename="a"><lines>
        <line number="1" hits="1"/></lines></class></classes></package></packages></coverage>""",
]  # fmt: skip
ODD = (
    None,
    [],
    {},
    "x",
    "",
    -1,
    1e300,
    0.5,
    True,
    [None],
    [[]],
    {"a": None},
    "9" * 400,
    "\0",
    "é" * 300,
)
NOTHING = {
    "empty": b"",
    "white space": b" \n\t ",
    "a zero": b"0",
    "null": b"null",
    "a text": b'"report"',
    "an empty object": b"{}",
    "deep json": b"[" * 200_000,
    "deep objects": b'{"a":' * 100_000,
    "deep xml": b"<a>" * 100_000,
    "deep whole json": b"[" * 900 + b"]" * 900,
    "not a text": bytes(range(128, 256)) * 20,
    "half of a character": '{"é'.encode()[:-1],
    "utf-16 without a mark": '{"a": 1}'.encode("utf-16-le"),
    "entities": b'<!DOCTYPE a [<!ENTITY x "y">]><testsuites>&x;</testsuites>',
    "html": b"<!DOCTYPE html><html><body>Sign in</body></html>",
    "a zip": b"PK\x03\x04" + bytes(200),
    "one long line": b"a" * 1_000_000,
}


def as_bytes(sample):
    if isinstance(sample, bytes):
        return sample
    return sample.encode() if isinstance(sample, str) else json.dumps(sample).encode()


def read(kind, raw):
    """Return what the kind says; None where it refused with a sentence."""
    try:
        read_attestations(io.BytesIO(raw))
        parsed = kind.parse(io.BytesIO(raw), limit=LIMIT)
    except EvidenceRejected as refusal:
        said = refusal.message.rstrip()
    else:
        _can_be_kept(kind, parsed)
        return parsed
    assert said.endswith((".", "?"))
    assert len(said) < 1000
    return None


def _can_be_kept(kind, parsed):
    kept = json.dumps(parsed.facts, allow_nan=False)
    assert "\\u0000" not in kept
    kept.encode()
    assert parsed.summary
    assert len(parsed.summary) <= 600
    assert not kind.facts or parsed.facts.keys() <= {*kind.facts, "form", "made_at"}
    list(kind.shown(parsed.facts))
    list(kind.rows(parsed.facts))


@pytest.mark.parametrize("kind", KINDS.values(), ids=KINDS)
@pytest.mark.parametrize("raw", NOTHING.values(), ids=NOTHING)
def test_what_is_no_report_never_passes(kind, raw):
    parsed = read(kind, raw)
    assert parsed is None or parsed.outcome is not EvidenceOutcome.PASS


@pytest.mark.parametrize("kind", KINDS.values(), ids=KINDS)
def test_a_report_of_another_tool_or_cut_off_is_no_error_of_ours(kind):
    chance = random.Random(16)
    for sample in SAMPLES:
        raw = as_bytes(sample)
        read(kind, raw)
        for _ in range(3):
            read(kind, raw[: chance.randrange(len(raw))])


@pytest.mark.parametrize("kind", KINDS.values(), ids=KINDS)
def test_values_of_other_types_are_no_error_of_ours(kind):
    chance = random.Random(17)
    for sample in SAMPLES:
        if isinstance(sample, dict | list):
            for _ in range(20):
                changed = json.loads(json.dumps(sample))
                _change(changed, chance)
                read(kind, as_bytes(changed))


def _change(value, chance):
    """Put something odd in some place of the document."""
    while True:
        places = list(value) if isinstance(value, dict) else range(len(value))
        if not places:
            return
        place = chance.choice(list(places))
        inner = value[place]
        if isinstance(inner, dict | list) and inner and chance.random() < 0.8:
            value = inner
            continue
        value[place] = chance.choice(ODD)
        return


def test_the_facts_of_every_kind_are_on_the_page_of_the_manual():
    page = (Path(__file__).parents[3] / "docs/reference/evidence-formats.md").read_text("utf-8")
    for kind in KINDS.values():
        assert f"\n## `{kind.kind}`" in page, kind.kind
        missing = [name for name in kind.facts if not re.search(rf"`{name}[`.\[]", page)]
        assert not missing, (kind.kind, missing)
