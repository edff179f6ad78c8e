"""Configuration as code: export the configuration as YAML, and plan or apply such a file."""
