"""Canonical JSON: each document has exactly one byte representation."""

import datetime as dt
import enum
import json
import uuid
from decimal import Decimal

import pytest
import rfc8785
from hypothesis import given
from hypothesis import strategies as st

from common.canonical import (
    MAX_DEPTH,
    MAX_SAFE_INTEGER,
    CanonicalizationError,
    canonical_bytes,
    canonical_digest,
    canonical_event_bytes,
)

documents = st.recursive(
    st.none()
    | st.booleans()
    | st.integers(-MAX_SAFE_INTEGER, MAX_SAFE_INTEGER)
    | st.text(st.characters(exclude_categories=["Cs"])),
    lambda inner: (
        st.lists(inner) | st.dictionaries(st.text(st.characters(max_codepoint=127)), inner)
    ),
    max_leaves=30,
)


@given(documents)
def test_the_bytes_match_an_independent_encoder(document):
    assert canonical_bytes(document) == rfc8785.dumps(document)


def test_the_strings_and_literals_of_rfc_8785_section_3_2_2():
    document = json.loads(
        r"""{"string": "\u20ac$\u000F\u000aA'\u0042\u0022\u005c\\\"\/", "literals": [null, true, false]}"""
    )
    expected = r"""{"literals":[null,true,false],"string":"€$\u000f\nA'B\"\\\\\"/"}""".encode()
    assert canonical_bytes(document) == canonical_event_bytes(document) == expected


def test_an_event_may_contain_tuples_uuids_and_enums():
    event = {
        "tuple": (1, ("a",)),
        "uuid": uuid.UUID(int=1),
        "enums": [enum.Enum("E", {"A": "a"}).A, enum.StrEnum("S", "B").B, enum.IntEnum("I", "C").C],
    }
    assert canonical_event_bytes(event) == (
        b'{"enums":["a","b",1],"tuple":[1,["a"]],"uuid":"00000000-0000-0000-0000-000000000001"}'
    )


def test_nul_is_rejected_only_in_events():
    assert canonical_bytes(["\x00"]) == rb'["\u0000"]'
    with pytest.raises(CanonicalizationError, match=r"\$\[0\]: contains a NUL"):
        canonical_event_bytes(["\x00"])


def test_an_event_may_be_nested_more_deeply_than_a_document():
    deep = b"[" * 254 + b"]" * 254
    assert canonical_event_bytes(json.loads(deep)) == deep
    endless = []
    endless.append(endless)
    with pytest.raises(CanonicalizationError, match="nested"):
        canonical_event_bytes(endless)


@given(documents)
def test_canonical_bytes_round_trip(document):
    once = canonical_bytes(document)
    assert canonical_bytes(json.loads(once)) == once


@given(st.dictionaries(st.text(st.characters(max_codepoint=127)), st.integers(0, 9)), st.randoms())
def test_key_order_does_not_matter(document, random):
    names = list(document)
    random.shuffle(names)
    assert canonical_digest({name: document[name] for name in names}) == canonical_digest(document)


def test_bytes_and_digest_match_known_values():
    assert canonical_bytes({"b": [1, None, True], "a": "é\n\x7f"}) == (
        '{"a":"é\\n\x7f","b":[1,null,true]}'.encode()
    )
    assert canonical_digest({}) == (
        "sha256:44136fa355b3678a1146ad16f7e8649e94fb4fc21fe77e8310c060f61caaff8a"
    )


@pytest.mark.parametrize(
    ("value", "path"),
    [
        (1.5, "$"),
        ({"a": [1, 2.0]}, "$.a[1]"),
        ({"a": {"b": float("nan")}}, "$.a.b"),
        (MAX_SAFE_INTEGER + 1, "$"),
        ([-MAX_SAFE_INTEGER - 1], "$[0]"),
        ({"é": 1}, "$"),
        ({"a": {1: 2}}, "$.a"),
        ({"a": "\ud800"}, "$.a"),
        (dt.datetime(2026, 1, 1, tzinfo=dt.UTC), "$"),
        (uuid.UUID(int=1), "$"),
        (Decimal(1), "$"),
        ((1, 2), "$"),
        ({1, 2}, "$"),
        (b"bytes", "$"),
    ],
)
def test_ambiguous_value_is_rejected_with_its_path(value, path):
    with pytest.raises(CanonicalizationError) as raised:
        canonical_bytes(value)
    assert raised.value.path == path
    assert str(raised.value).startswith(f"{path}: ")
    assert raised.value.sentence.endswith(".")


def test_largest_safe_integers_are_accepted():
    assert canonical_bytes([MAX_SAFE_INTEGER, -MAX_SAFE_INTEGER]) == (
        b"[9007199254740991,-9007199254740991]"
    )


def test_document_depth_is_limited():
    document = []
    for _ in range(MAX_DEPTH):
        document = [document]
    assert canonical_bytes(document)
    with pytest.raises(CanonicalizationError, match="nested"):
        canonical_bytes([document])
    endless = []
    endless.append(endless)
    with pytest.raises(CanonicalizationError, match="nested"):
        canonical_bytes(endless)
