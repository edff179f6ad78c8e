"""Released versions that have a snapshot, each in a folder named after the version."""

from pathlib import Path

HERE = Path(__file__).parent
DATABASE = "database.sql.gz"
FILES = "files.tar.gz"
SCHEMA = "openapi.json.gz"
GUIDE = "ci-authors.md"
CLIENT = "gatehouse.py.gz"
VERIFIER = "gatehouse_verify.py.gz"
SOURCE = "source.tar.xz"

DATA_FORMATS = {
    1: "5b7fbe4",
    2: "fa761d8",
    3: "99c30c40",
    4: "b2e28b56",
    5: "cf89bf17",
    6: "6e406d10",
}
"""The release that wrote each data format."""
RELEASED = list(DATA_FORMATS.values())
WITH_CLIENT = [version for version in RELEASED if (HERE / version / CLIENT).exists()]
WITH_VERIFIER = [version for version in RELEASED if (HERE / version / VERIFIER).exists()]
PREVIOUS = DATA_FORMATS[max(DATA_FORMATS)]
"""The release that must keep running on the current schema."""
