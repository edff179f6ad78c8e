"""The benchmark settings, with the app that loads the demo."""

import os

from benchmarks.settings import *  # noqa: F403 -- settings build on base

INSTALLED_APPS = [*INSTALLED_APPS, "devkit"]  # noqa: F405 -- settings build on base by star import
GITOPS_LOCAL_ROOT = os.environ["GITOPS_LOCAL_ROOT"]
