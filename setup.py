"""Packaging: dependencies come from the lock file, and templates/ and static/ go inside portal/."""

from pathlib import Path

from setuptools import find_namespace_packages, setup

LOCK = Path(__file__).parent / "requirements" / "devkit.lock"
PACKAGES = [
    "assurance*",
    "audit*",
    "catalog*",
    "common*",
    "deployments*",
    "devkit*",
    "integrations*",
    "models_registry*",
    "portal*",
    "releases*",
    "report_formats*",
]
ASSETS = {"portal.templates": "templates", "portal.static": "static"}

setup(
    packages=[*find_namespace_packages(include=PACKAGES, exclude=["*__pycache__"]), *ASSETS],
    package_dir=ASSETS,
    install_requires=[
        line.removesuffix("\\").strip()
        for line in LOCK.read_text(encoding="utf-8").splitlines()
        if line[:1].isalnum()
    ],
)
