"""Alias for ``devkit.sandbox_cluster``, kept because version 0.1.0 documented this module."""

import sys

if __name__ == "__main__":
    from devkit.sandbox_cluster.__main__ import main  # Not in the production image.

    sys.exit(main())
