"""Install MLflow into ``.venv-mlflow``, because its dependencies conflict with Gatehouse's.

Reuses ``install.py`` with a different directory, and likewise needs only the standard library.
"""

from __future__ import annotations

import install

ENVIRONMENT = install.CHECKOUT / ".venv-mlflow"


def main() -> None:
    """Install MLflow if needed."""
    install.VENV = ENVIRONMENT
    install.PYTHON = ENVIRONMENT / "bin" / "python"
    install.STAMP = ENVIRONMENT / ".ready"
    install.run("mlflow")


if __name__ == "__main__":
    main()
