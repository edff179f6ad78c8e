# Fast checks only. Types and import layers are checked by `make lint`, and tests run in `make test`.
# The hooks use the tools from requirements/dev.lock, so their versions always match.
default_language_version:
  python: python3
repos:
  - repo: local
    hooks:
      - id: ruff-check
        name: ruff check
        entry: .venv/bin/ruff check --fix --force-exclude
        language: system
        types_or: [python, pyi]
      - id: ruff-format
        name: ruff format
        entry: .venv/bin/ruff format --force-exclude
        language: system
        types_or: [python, pyi]
      - id: django-upgrade
        name: django-upgrade
        entry: .venv/bin/django-upgrade --target-version 6.1
        language: system
        types: [python]
      - id: djade
        name: djade
        entry: .venv/bin/djade --target-version 6.1
        language: system
        files: (^|/)templates/.*\.html$
      - id: djlint
        name: djlint
        entry: .venv/bin/djlint --quiet --reformat
        language: system
        files: (^|/)templates/.*\.html$
      - id: locks-name-no-host
        name: lock files contain no package index URLs
        entry: "://"
        language: pygrep
        files: ^requirements/.*\.lock$
