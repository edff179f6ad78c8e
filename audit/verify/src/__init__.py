"""Verifier source modules. Run ``python -m devkit.build_programs`` to build ``gatehouse_verify.py``."""
