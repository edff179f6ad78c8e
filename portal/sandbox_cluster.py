"""``python -m portal.sandbox_cluster``: the name that 0.1.0 documented for ``devkit.sandbox_cluster``."""

import sys

if __name__ == "__main__":
    from devkit.sandbox_cluster.__main__ import main  # the production image has no devkit

    sys.exit(main())
