"""Importing model cards from Hugging Face, Google and CycloneDX formats."""

import io
import json

import pytest

from releases.model_review.cards.content import clean_content
from releases.model_review.cards.fields import CARD_FIELDS_BY_NAME
from releases.model_review.cards.form_values import from_form_value, to_form_value
from releases.model_review.cards.read_card import read_card
from report_formats.errors import EvidenceRejected

README = """---
license: apache-2.0
language: no
pipeline_tag: tabular-classification
datasets:
- loans
base_model: acme/base
model-index:
- name: credit
  results:
  - task:
      type: tabular-classification
    dataset:
      name: validation
      type: loans
      split: test
    metrics:
    - type: auc
      value: 0.803
      name: AUC
    - type: brier
      value: 0.137
---

# Credit

Decides on loans.

## Uses

### Direct Use

- Consumer loans up to 50,000.
- Not alone:
  a person decides.

### Out-of-Scope Use

Mortgages.

## Bias, Risks, and Limitations

<!-- This section is meant to convey risks. -->

Thin files are judged badly.

## Training Details

[More Information Needed]

## How to Get Started

```python
# not a heading
```
"""
GOOGLE = {
    "schema_version": "0.0.2",
    "model_details": {
        "name": "credit",
        "overview": "Decides on consumer loans.",
        "owners": [{"name": "Wanda Wood", "contact": "wanda@example.com"}],
        "licenses": [{"identifier": "Apache-2.0"}],
        "references": [{"reference": "https://example.com/paper"}, {"reference": "see the wiki"}],
        "version": {"name": "8", "date": "2026-11-20"},
    },
    "model_parameters": {
        "model_architecture": "gradient boosting",
        "data": [
            {
                "name": "loans",
                "description": "2019 to 2026",
                "link": "https://example.com/loans",
                "sensitive": {"sensitive_data": ["income", "age"]},
                "graphics": {"collection": [{"name": "ages", "image": "iVBORw0KGgo="}]},
            }
        ],
        "input_format_map": [{"key": "income", "value": "EUR"}],
        "output_format": "a probability",
    },
    "quantitative_analysis": {
        "performance_metrics": [
            {
                "type": "auc",
                "value": "0.769",
                "slice": "age=18-30",
                "confidence_interval": {"lower_bound": "0.75", "upper_bound": "0.79"},
            },
            {"type": "auc", "value": 0.803},
        ]
    },
    "considerations": {
        "users": [{"description": "Loan officers"}],
        "use_cases": [{"description": "Consumer loans"}],
        "limitations": [{"description": "Thin files"}],
        "tradeoffs": [{"description": "Speed for accuracy"}],
        "ethical_considerations": [{"name": "Age", "mitigation_strategy": "Fairness gate"}],
    },
}


def cyclonedx(**card):
    return {
        "bomFormat": "CycloneDX",
        "specVersion": "1.6",
        "components": [
            {"type": "library", "name": "numpy"},
            {
                "type": "machine-learning-model",
                "name": "credit",
                "hashes": [{"alg": "SHA-256", "content": "a" * 64}],
                "licenses": [{"license": {"id": "MIT"}}],
                "modelCard": card,
            },
        ],
    }


def read(document, digest=""):
    raw = document if isinstance(document, bytes) else document.encode()
    return read_card(io.BytesIO(raw), digest=digest)


def skipped(imported):
    return {entry.path: entry.why for entry in imported.skipped}


def test_readme_front_matter_results_and_sections_are_imported():
    imported = read(README)
    assert imported.kind == "huggingface"
    assert imported.content["licence"] == "Apache-2.0"
    assert imported.content["task"] == "tabular-classification"
    assert imported.content["datasets"] == [{"name": "loans"}]
    assert imported.content["metrics"][0] == {
        "type": "auc",
        "value": "0.803",
        "slice": "validation test",
    }
    assert imported.content["intended_use"] == [
        "Consumer loans up to 50,000.",
        "Not alone: a person decides.",
    ]
    assert imported.content["out_of_scope"] == ["Mortgages."]
    assert imported.content["limitations"] == ["Thin files are judged badly."]
    assert imported.content["references"][0]["url"] == "https://huggingface.co/acme/base"


def test_unsupported_readme_content_is_listed_as_skipped():
    paths = skipped(read(README))
    assert "language" in paths
    assert "model-index[0].results[0].dataset.type" in paths
    assert "section 'How to Get Started'" in paths
    assert not any("Training Details" in path for path in paths)


def test_front_matter_scalars_stay_strings():
    imported = read("---\nlicense: no\npipeline_tag: 2026-11-20\n---\n")
    assert (imported.content["licence"], imported.content["task"]) == ("no", "2026-11-20")


def test_google_card_fields_are_imported():
    imported = read(json.dumps(GOOGLE))
    assert imported.kind == "google"
    assert imported.content["overview"] == "Decides on consumer loans."
    assert imported.content["inputs"] == ["income: EUR"]
    assert imported.content["metrics"] == [
        {"type": "auc", "value": "0.769", "slice": "age=18-30", "low": "0.75", "high": "0.79"},
        {"type": "auc", "value": "0.803"},
    ]
    assert imported.content["datasets"][0]["sensitive"] == "income; age"
    assert imported.content["ethics"] == [{"name": "Age", "mitigation": "Fairness gate"}]


def test_owners_images_and_invalid_references_are_skipped_with_reason():
    paths = skipped(read(json.dumps(GOOGLE)))
    assert "select a Gatehouse user as its owner" in paths["model_details.owners[0].name"]
    assert "model_parameters.data[0].graphics.collection[0].image" in paths
    assert "is not a valid URL" in paths["model_details.references[1]"]
    assert "model_details.version.date" in paths
    assert not any("Wanda" in f"{path}{reason}" for path, reason in paths.items())


def test_cyclonedx_card_is_found_among_components():
    imported = read(
        json.dumps(
            cyclonedx(
                modelParameters={
                    "approach": {"type": "supervised"},
                    "task": "classification",
                    "datasets": [
                        {
                            "type": "dataset",
                            "name": "loans",
                            "contents": {"url": "s3://lake/loans"},
                            "sensitiveData": ["income"],
                            "governance": {
                                "owners": [{"organization": {"name": "Retail"}}],
                                "stewards": [{"contact": {"name": "Wanda Wood"}}],
                            },
                        },
                        {"ref": "loans-2"},
                    ],
                },
                considerations={
                    "useCases": ["loans"],
                    "environmentalConsiderations": {"properties": [{"name": "co2", "value": "2"}]},
                },
            )
        )
    )
    assert imported.content["approach"] == "supervised"
    assert imported.content["licence"] == "MIT"
    assert imported.content["datasets"] == [
        {"name": "loans", "link": "s3://lake/loans", "sensitive": "income", "owner": "Retail"}
    ]
    paths = skipped(imported)
    parameters = "components[1].modelCard.modelParameters"
    assert f"{parameters}.datasets[1].ref" in paths
    assert f"{parameters}.datasets[0].governance.stewards[0].contact.name" in paths
    assert any("environmentalConsiderations" in path for path in paths)


def test_digest_mismatch_is_reported():
    document = json.dumps(cyclonedx(considerations={"users": ["officers"]}))
    assert (
        "do not match this version's digest"
        in skipped(read(document, digest=f"sha256:{'b' * 64}"))["hashes"]
    )
    assert "hashes" not in skipped(read(document, digest=f"sha256:{'a' * 64}"))


def test_invalid_row_does_not_affect_other_rows():
    card = {"quantitativeAnalysis": {"performanceMetrics": [{"type": "auc"}, {"value": "1"}]}}
    card["quantitativeAnalysis"]["performanceMetrics"].append({"type": "f1", "value": "0.5"})
    imported = read(json.dumps(cyclonedx(**card)))
    assert imported.content["metrics"] == [{"type": "f1", "value": "0.5"}]
    path = "modelCard.quantitativeAnalysis.performanceMetrics"
    assert skipped(imported)[f"{path}[0]"] == "auc has no value."
    assert skipped(imported)[f"{path}[1]"] == "Metric is missing."


BOMB = "a: &a [x, x]\nb: &b [*a, *a]\nc: [*b, *b]\n"
TWO_CARDS = cyclonedx(considerations={"users": ["a"]})
TWO_CARDS["components"].append(TWO_CARDS["components"][1])


@pytest.mark.parametrize(
    ("document", "message"),
    [
        ("<xml/>", "The file is not a model card."),
        ("", "empty"),
        ("[1]", "The JSON file is not a model card."),
        ('{"hello": 1}', "The JSON file is not a model card."),
        (
            '{"bomFormat": "CycloneDX", "specVersion": "1.4"}',
            "CycloneDX 1.4 is not supported for model cards",
        ),
        ('{"bomFormat": "CycloneDX", "specVersion": "1.7"}', "no component of type"),
        (json.dumps(TWO_CARDS), "has 2 model cards (credit, credit)"),
        ('{"bomFormat": NaN}', "NaN"),
        ('{"a": 1, "a": 2}', "twice"),
        ("{" * 3000, "JSON"),
        ('{"schema_version": "0.0.9", "model_details": {}}', "schema 0.0.9"),
        ('{"model_details": {"path": "/x"}}', "contains no fields that Gatehouse can import"),
        (f"---\n{BOMB}---\n", "uses YAML anchors or aliases (line 2). Write out the value"),
        ("---\nlicense: mit\n", "is not closed"),
        ("---\nlicense: [mit\n---\n", "The front matter is not valid YAML:"),
        (
            "---\nlicense: mit\nlicense: apache-2.0\n---\n",
            "The front matter has the key license twice in one mapping (line 3).",
        ),
        ("---\n- license\n---\n", "must be a YAML mapping"),
        ("---\n? [a]\n: b\n---\n", "a key that is not a string"),
        (f"---\na: {'[' * 30}{']' * 30}\n---\n", "nested deeper than 20"),
        (f"---\na: [{'x,' * 100_001}]\n---\n", "more than 100000 values"),
        (b"---\nlicense: \xff\n---\n", "not UTF-8"),
    ],
    ids=lambda value: value if isinstance(value, str) and len(value) < 60 else "",
)
def test_invalid_card_is_rejected(document, message):
    with pytest.raises(EvidenceRejected) as error:
        read(document)
    assert message in error.value.message


def test_yaml_tags_are_rejected():
    with pytest.raises(
        EvidenceRejected, match=r"uses the YAML tag tag:yaml\.org,2002:python/object"
    ):
        read("---\nlicense: !!python/object/apply:os.system ['true']\npipeline_tag: t\n---\n")


@pytest.mark.parametrize(
    ("content", "field", "message"),
    [
        ({"wisdom": "x"}, "wisdom", "Unknown model card field 'wisdom'"),
        ({"users": "officers"}, "users", "must be a list"),
        ({"users": [7]}, "users", "Item 1: the value must be text"),
        ({"users": ["x" * 2001]}, "users", "has 2001 characters, but the limit is 2000"),
        ({"users": ["x"] * 101}, "users", "limited to 100 items"),
        ({"task": "a\0b"}, "task", "control character"),
        ({"approach": "magic"}, "approach", "Use one of: supervised"),
        ({"metrics": [{"value": "1"}]}, "metrics", "Row 1: Metric is missing"),
        ({"metrics": [{"type": "auc"}]}, "metrics", "Row 1: auc has no value"),
        (
            {"metrics": [{"type": "auc", "p": "1"}]},
            "metrics",
            "expected an object with the text fields type, value",
        ),
        ({"references": [{"url": "javascript:alert(1)"}]}, "references", "is not a valid URL"),
        (
            {"references": [{"url": "https://x", "type": "y"}]},
            "references",
            "'y' is not a valid type",
        ),
        ({"datasets": [{"name": "a", "link": "s3://a b"}]}, "datasets", "must not contain spaces"),
    ],
)
def test_invalid_field_value_is_rejected(content, field, message):
    from catalog.errors import InvalidInput  # noqa: PLC0415 -- needs Django

    with pytest.raises(InvalidInput) as error:
        clean_content(content)
    assert message in error.value.fields[field][0]


def test_list_field_round_trips_through_form():
    field = CARD_FIELDS_BY_NAME["users"]
    written = to_form_value(field, ["Loan officers", "Clerks"])
    assert written == "Loan officers\nClerks"
    assert from_form_value(field, f"\r\n{written}\r\n  \r\n") == ["Loan officers", "Clerks"]
