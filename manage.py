#!/usr/bin/env python
"""Django's command-line utility. In a checkout, it connects to the services of `make run`."""

import sys

from portal.manage import main

if __name__ == "__main__":
    main(sys.argv[1:], called="manage.py")
