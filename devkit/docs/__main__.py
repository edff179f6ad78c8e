"""Update the generated blocks in docs/, or check that they are current."""

import argparse
import os
import sys

import django


def main() -> int:
    """Rewrite outdated pages; with ``--check``, list them and return 1."""
    parser = argparse.ArgumentParser(prog="python -m devkit.docs", description=__doc__)
    parser.add_argument("--check", action="store_true", help="list outdated pages and exit with 1")
    check = parser.parse_args().check
    os.environ["DJANGO_SETTINGS_MODULE"] = "portal.settings.test"  # needs no running services
    django.setup()
    from devkit.docs.pages import DOCS_DIR, find_outdated_pages  # noqa: PLC0415 -- imports models

    outdated = find_outdated_pages(DOCS_DIR)
    for path, text in outdated.items():
        if not check:
            path.write_text(text, encoding="utf-8")
        sys.stdout.write(
            f"{'Outdated' if check else 'Updated'}: {path.relative_to(DOCS_DIR.parent)}\n"
        )
    return 1 if check and outdated else 0


if __name__ == "__main__":
    sys.exit(main())
