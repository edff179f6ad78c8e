"""Plain text reports, where no JSON or XML parser rejects control characters."""

import io

import pytest

from releases.actions.add_evidence import add_evidence

LINES = "".join(f"DA:{line},0\n" for line in range(1, 12))


@pytest.mark.parametrize(
    ("kind", "text"),
    [
        (
            "load",
            "timeStamp,elapsed,label,responseCode,success\n1700000000000,120,pa\0y,200,true\n",
        ),
        ("coverage", f"TN:pa\0y\nSF:pa\0y.c\n{LINES}end_of_record\n"),
        ("coverage", "mode: set\npa\0y.go:1.1,30.2 12 0\n"),
        ("junit", "TAP version 13\n1..1\nnot ok 1 - pa\0y\n"),
    ],
    ids=["JMeter", "lcov", "Go", "TAP"],
)
def test_nul_characters_are_removed_from_names(world, kind, text):
    stream = io.BytesIO(text.encode())
    evidence = add_evidence(
        world.version(), kind=kind, stream=stream, file_name="report", by=world.priya
    )
    assert "pay" in str(evidence.facts)
