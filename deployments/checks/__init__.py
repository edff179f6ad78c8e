"""Post-deploy checks, which must pass or the change is rolled back. Each module in ``kinds`` defines one."""
