"""Update static/vendor/ from the npm packages listed in its manifest.json.

The manifest records each package's exact version and license, and each file's path in the package
and SHA-256. Run this script after changing a version. It requires npm, which is not needed to
install or run Gatehouse:

    python tests/frontend/vendor_files.py
"""

import hashlib
import json
import re
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path
from typing import Any

VENDOR = Path(__file__).resolve().parents[2] / "static" / "vendor"
MANIFEST = VENDOR / "manifest.json"
SOURCE_MAP = re.compile(rb"\n?(?://# sourceMappingURL=\S+|/\*# sourceMappingURL=\S+ \*/)\s*$")
SVG_BODY = re.compile(r"<svg[^>]*>(.*)</svg>", re.DOTALL)
SVG_BACKGROUND = '<path stroke="none" d="M0 0h24v24H0z" fill="none" />'


def manifest() -> dict[str, Any]:
    return json.loads(MANIFEST.read_text("utf-8"))


def sha256(path: Path) -> str:
    return hashlib.sha256(path.read_bytes()).hexdigest()


def unpack(package: str, version: str, into: Path) -> Path:
    """Download a package with npm, extract it and return its root directory."""
    command = ["npm", "pack", "--silent", f"{package}@{version}"]
    result = subprocess.run(command, cwd=into, check=True, capture_output=True, text=True)
    archive = into / result.stdout.strip().splitlines()[-1]
    root = into / archive.stem
    with tarfile.open(archive) as tar:
        tar.extractall(root, filter="data")
    return root / "package"


def strip_source_map(content: bytes) -> bytes:
    """Strip source map references. Django's manifest storage rejects references to missing files."""
    return SOURCE_MAP.sub(b"\n", content)


def build_sprite(root: Path, icons: list[str]) -> bytes:
    """Build an SVG with one symbol per icon. CSS sets the stroke color and width."""
    lines = ['<svg xmlns="http://www.w3.org/2000/svg">']
    for name in icons:
        style, _, icon = name.rpartition("/")
        text = (root / "icons" / (style or "outline") / f"{icon}.svg").read_text("utf-8")
        match = SVG_BODY.search(text)
        if match is None:
            raise ValueError(f"Cannot parse the SVG of icon {name}.")
        body = " ".join(match[1].replace(SVG_BACKGROUND, "").split())
        symbol_id = f"{icon}-{style}" if style else icon
        lines.append(f'<symbol id="{symbol_id}" viewBox="0 0 24 24">{body}</symbol>')
    return "\n".join([*lines, "</svg>", ""]).encode()


def copy_files(package: dict[str, Any], root: Path) -> None:
    for entry in package["files"]:
        target = VENDOR / entry["path"]
        target.parent.mkdir(parents=True, exist_ok=True)
        if "icons" in entry:
            target.write_bytes(build_sprite(root, entry["icons"]))
        elif "source" in entry:
            content = (root / entry["source"]).read_bytes()
            target.write_bytes(strip_source_map(content))
        entry["sha256"] = sha256(target)


def main() -> None:
    data = manifest()
    for package in data["packages"]:
        with tempfile.TemporaryDirectory() as folder:
            copy_files(package, unpack(package["package"], package["version"], Path(folder)))
        sys.stdout.write(f"{package['package']} {package['version']}\n")
    MANIFEST.write_text(json.dumps(data, indent=2, ensure_ascii=False) + "\n", "utf-8")


if __name__ == "__main__":
    main()
