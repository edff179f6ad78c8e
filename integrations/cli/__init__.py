"""The command-line client: a single file that Gatehouse serves and the package installs."""
