"""Which changes of a model's signature break its callers."""

import pytest

from models_registry.sync.digests import parse_model_signature
from releases.model_review.signatures import compare_signatures


def columns(part="inputs", **types):
    rows = [
        {"name": name, "type": kind.removesuffix("?"), "required": not kind.endswith("?")}
        for name, kind in types.items()
    ]
    return parse_model_signature({"signature": {part: rows}})


def tensor(part, dtype, *shape):
    row = {"type": "tensor", "tensor-spec": {"dtype": dtype, "shape": list(shape)}}
    return parse_model_signature({"signature": {part: [row]}})


@pytest.mark.parametrize(
    ("after", "description", "is_incompatible"),
    [
        (columns(age="integer", pay="double?"), "", False),
        (columns(pay="double?", age="integer"), "the columns are in a different order", False),
        (columns(age="integer"), "removed pay", False),
        (columns(age="long", pay="double?"), "age from integer to long", False),
        (
            columns(age="integer", pay="double?", zip="string?"),
            "added zip (optional string)",
            False,
        ),
        ({}, "the new version declares no inputs to compare", False),
        (columns(age="integer", pay="double"), "pay is required", True),
        (columns(age="integer", pay="float?"), "pay from double to float", True),
        (columns(age="integer", zip="string"), "added zip (string), removed pay", True),
    ],
)
def test_input_changes(after, description, is_incompatible):
    change = compare_signatures(columns(age="integer", pay="double?"), after)
    assert (change.description, change.is_incompatible) == (description, is_incompatible)


@pytest.mark.parametrize(
    ("before", "after", "is_incompatible"),
    [
        (tensor("inputs", "float32", -1, 8), tensor("inputs", "float32", -1, 9), True),
        (tensor("inputs", "float32", -1, 8), tensor("inputs", "float64", -1, 8), True),
        (tensor("outputs", "float32", -1), tensor("outputs", "float64", -1), False),
        (tensor("outputs", "float64", -1), columns("outputs", price="double"), False),
        (tensor("outputs", "int64", -1), tensor("outputs", "float64", -1), True),
        (tensor("outputs", "float32", -1, 2), tensor("outputs", "float32", -1, 3), True),
        (columns("outputs", a="long"), columns("outputs", a="long", b="double"), False),
        (columns("outputs", a="long", b="double"), columns("outputs", a="long"), True),
    ],
)
def test_tensors_and_outputs(before, after, is_incompatible):
    assert compare_signatures(before, after).is_incompatible is is_incompatible
