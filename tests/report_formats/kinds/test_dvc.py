"""Parsing dvc.lock files: inputs, outputs, digest strength and invalid files."""

import io

import pytest

from releases.gates.engine import compile_rule
from report_formats import EvidenceRejected
from report_formats.kinds.dvc import MAX_ENTRIES, MAX_STAGES, DvcParser
from report_formats.outcomes import EvidenceOutcome
from report_formats.parsing.strict_yaml import MAX_DEPTH, MAX_NODES

ONE, TWO, THREE, FOUR = (digit * 32 for digit in "1234")
LOCK = f"""\
schema: '2.0'
stages:
  prepare:
    cmd: python src/prepare.py
    deps:
    - path: data/raw
      hash: md5
      md5: {ONE}.dir
      size: 1048576
      nfiles: 12
    - path: src/prepare.py
      hash: md5
      md5: {TWO}
      size: 2000
    outs:
    - path: data/features.parquet
      hash: md5
      md5: {THREE}
      size: 4096
  train:
    cmd:
    - python src/train.py
    - python src/check.py
    deps:
    - path: data/features.parquet
      hash: md5
      md5: {THREE}
      size: 4096
    params:
      params.yaml:
        train.depth: 4
        on: [1, 2]
    outs:
    - path: model.skops
      hash: md5
      md5: {FOUR}
      size: 9000
"""


def parse(text, limit=10**7):
    raw = text if isinstance(text, bytes) else text.encode()
    return DvcParser().parse(io.BytesIO(raw), limit=limit)


def stage(deps="", outs=""):
    lines = ["schema: '2.0'", "stages:", "  train:", "    cmd: train"]
    for name, entries in (("deps", deps), ("outs", outs)):
        if entries:
            lines += [f"    {name}:", *(f"    - {{{item}}}" for item in entries.split(";"))]
    return "\n".join(lines)


def test_datasets_exclude_code_and_final_outputs():
    parsed = parse(LOCK)
    assert parsed.outcome is EvidenceOutcome.PASS
    raw, features = parsed.facts["datasets"]
    assert raw == {
        "name": "data/raw", "digest": f"md5:{ONE}.dir", "algorithm": "md5", "strength": "strong",
        "cryptographic": False, "size": 1048576, "files": 12, "role": "source", "made_by": [],
        "read_by": ["prepare"],
    }  # fmt: skip
    assert (features["role"], features["made_by"], features["read_by"]) == (
        "made", ["prepare"], ["train"],
    )  # fmt: skip
    assert [item["name"] for item in parsed.facts["code"]] == ["src/prepare.py"]
    assert [item["name"] for item in parsed.facts["results"]] == ["model.skops"]
    assert parsed.summary == "2 datasets, 1 of them from outside the pipeline, in 2 stages."


def test_gate_expression_can_require_strong_or_cryptographic_digests():
    facts = parse(LOCK).facts
    strong = 'evidence.total > 0 && evidence.weakest == "strong"'
    assert compile_rule(strong).evaluate({"evidence": facts})
    cryptographic = "evidence.datasets.all(each, each.cryptographic)"
    assert not compile_rule(cryptographic).evaluate({"evidence": facts})


@pytest.mark.parametrize(
    ("entry", "algorithm", "strength"),
    [
        (f"path: a, md5: {ONE}, hash: md5", "md5", "strong"),
        (f"path: a, md5: {ONE}", "md5-dos2unix", "weak"),
        ("path: a, etag: '\"abc-2\"'", "etag", "weak"),
        ("path: a, checksum: 0000020000", "checksum", "weak"),
        ("path: a, cloud: {s3: {etag: abc, version_id: xyz}}", "version-id", "strong"),
        ("path: a, size: 3", "", "none"),
    ],
    ids=["md5", "before-3.0", "etag", "hdfs", "cloud", "nothing"],
)
def test_digest_strength_depends_on_algorithm(entry, algorithm, strength):
    (data,) = parse(stage(deps=entry)).facts["datasets"]
    assert (data["algorithm"], data["strength"]) == (algorithm, strength)
    assert data["digest"].startswith(f"{algorithm}:") == bool(algorithm)


def test_summary_names_datasets_without_digest():
    parsed = parse(stage(deps="path: data/a.csv"))
    assert parsed.facts["weakest"] == "none"
    assert parsed.summary.endswith("No digest is recorded for data/a.csv.")


def test_stale_input_fails():
    text = LOCK.replace(THREE, FOUR, 1)
    parsed = parse(text)
    assert parsed.outcome is EvidenceOutcome.FAIL
    assert parsed.facts["stale"] == ["data/features.parquet"]
    assert "Run dvc repro" in parsed.summary


def test_lock_without_datasets_is_inconclusive():
    assert parse(stage(deps="path: train.py, md5: " + ONE)).outcome is EvidenceOutcome.INCONCLUSIVE
    assert parse("schema: '2.0'\nstages:\n").outcome is EvidenceOutcome.INCONCLUSIVE


def test_named_dataset_uses_locked_revision():
    text = stage(deps="path: 'ds://loans'") + (
        "\ndatasets:\n- {name: loans, type: dvc, url: git.example, rev_lock: " + "a" * 40 + "}\n"
    )
    (data,) = parse(text).facts["datasets"]
    assert data["digest"] == "git:" + "a" * 40


def test_yaml_scalars_stay_strings():
    digits = "12345678901234567890123456789012"
    (data,) = parse(stage(deps=f"path: on, md5: {digits}, hash: md5")).facts["datasets"]
    assert (data["name"], data["digest"]) == ("on", f"md5:{digits}")


BILLION_LAUGHS = "a: &a [x, x]\nb: &b [*a, *a]\nc: &c [*b, *b]\nd: &d [*c, *c]\ne: [*d, *d]"


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("", "The report is an empty file."),
        (b"\xff\xfe", "The report is not valid UTF-8 text (byte 0)."),
        ("a: [", "The report is not valid YAML:"),
        ("- a", "The file is not a dvc.lock."),
        ("just words", "The file is not a dvc.lock."),
        ('{"metrics": []}', "The lock file's schema is missing."),
        ("outs:\n- md5: x\n  path: a", "This is a .dvc file"),
        ("stages:\n  a: {cmd: b}", "it looks like dvc.yaml"),
        ("schema: '1.0'\nstages: {}", "schema is 1.0."),
        ("schema: '2.0'\nstages: []", "The lock file has an invalid stages field. Expected a mapping."),
        ("schema: '2.0'\nstages: {a: {deps: []}}", "The stage a has no cmd"),
        ("schema: '2.0'\nstages: {a: {cmd: b, deps: c}}", "The stage a has an invalid deps field"),
        ("schema: '2.0'\nstages: {a: {cmd: b, deps: [c]}}", "has an invalid entry in deps"),
        (stage(deps="md5: " + ONE), "The stage train has an entry whose path is missing"),
        (stage(deps="path: a, md5: beef"), "The stage train, a: beef is not a valid DVC MD5"),
        (stage(deps="path: a, size: many"), "has the invalid size many"),
        (BILLION_LAUGHS, "The report uses YAML anchors or aliases (line 1)"),
        ("a: *b", "The report uses YAML anchors or aliases (line 1)"),
        ("!!python/object/apply:os.system [ls]", "The report uses the YAML tag"),
        ("a: 1\n---\nb: 2", "The report has 2 YAML documents."),
        ("a: 1\na: 2", "The report has the key a twice in one mapping (line 2)."),
        ("? [a]\n: b", "The report has a key that is not a string (line 1)."),
        ('a: "\\0"', "The report has a NUL character (line 1)."),
        ("[" * (MAX_DEPTH + 3), f"The report is nested deeper than {MAX_DEPTH} levels (line 1)."),
        ("[" + "1," * MAX_NODES + "]", f"The report has more than {MAX_NODES} values."),
        (
            "schema: '2.0'\nstages:\n" + "\n".join(f"  s{n}: {{cmd: x}}" for n in range(MAX_STAGES + 1)),
            f"The lock file has more than {MAX_STAGES} stages.",
        ),
        (
            stage(deps=";".join(f"path: d{n}" for n in range(MAX_ENTRIES + 1))),
            f"The lock file has more than {MAX_ENTRIES} dependencies and outputs.",
        ),
    ],
    ids=[
        "empty", "not-utf-8", "not-yaml", "list", "words", "json", "dot-dvc", "dvc-yaml", "schema-1",
        "stages-list", "no-cmd", "deps-text", "dep-text", "no-path", "no-md5", "no-size", "laughs",
        "alias", "tag", "two-documents", "twice", "list-as-name", "nul", "deep", "many-values",
        "many-stages", "many-items",
    ],
)  # fmt: skip
def test_invalid_lock_file_is_rejected(text, message):
    with pytest.raises(EvidenceRejected) as error:
        parse(text)
    assert message in str(error.value)


def test_file_over_size_limit_is_rejected():
    with pytest.raises(EvidenceRejected, match="larger than 1 KiB"):
        parse("a: " + "x" * 2000, limit=1024)
