"""Generate the manual's reference tables from the code: ``python -m devkit.docs``."""
