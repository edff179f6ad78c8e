"""DVC and Delta Lake metadata for the training data of the demo credit models.

The last two models were trained outside the pipeline. They have no dvc.lock, so their data changes
are unknown.
"""

import hashlib
import json
from typing import Final

LOANS_PATH: Final = "data/loans.parquet"
_BUREAU_TABLE_ID: Final = "c5a1c3f2-6a0e-4a57-9b1e-2f6d0f6b7a11"
# Loan data revision → version and timestamp of the credit bureau table.
_BUREAU_VERSIONS: Final = {
    "2019-2025": (188, "2026-01-05T02:11:40Z"),
    "2019-2026-06": (214, "2026-07-02T02:13:05Z"),
}


def build_dvc_lock(number: int, loans: str) -> bytes:
    """Return the dvc.lock of a model version trained on the given loan data revision."""
    prepared = f"{loans} prepared"
    stages = [
        _format_stage(
            "prepare", {LOANS_PATH: loans, "src/prepare.py": "prepare"}, {"data/features": prepared}
        ),
        _format_stage(
            "train",
            {"data/features": prepared, "src/train.py": f"train {number}"},
            {"model.skops": f"model {number}"},
        ),
    ]
    return "\n".join(["schema: '2.0'", "stages:", *stages, ""]).encode()


def build_datasets_report(loans: str) -> bytes:
    """Return a datasets report that lists the credit bureau table and the postcode file."""
    version, at = _BUREAU_VERSIONS[loans]
    bureau = {
        "name": "bureau",
        "context": "training",
        "source": "s3://lake/bureau",
        "delta": {
            "id": _BUREAU_TABLE_ID,
            "version": version,
            "timestamp": at,
            "operation": "MERGE",
        },
    }
    postcodes = {
        "name": "postcodes",
        "context": "training",
        "source": "s3://lake/postcodes.csv",
        "digest": f"sha256:{hashlib.sha256(b'postcodes').hexdigest()}",
    }
    document = {"schema": "gatehouse.datasets/v1", "datasets": [bureau, postcodes]}
    return json.dumps(document).encode()


def _format_stage(name: str, dependencies: dict[str, str], outputs: dict[str, str]) -> str:
    lines = [f"  {name}:", f"    cmd: python src/{name}.py"]
    for part, items in (("deps", dependencies), ("outs", outputs)):
        lines.append(f"    {part}:")
        for path, state in items.items():
            md5 = hashlib.md5(state.encode(), usedforsecurity=False).hexdigest()
            folder = "" if "." in path else ".dir"
            lines += [f"    - path: {path}", "      hash: md5", f"      md5: {md5}{folder}"]
    return "\n".join(lines)
