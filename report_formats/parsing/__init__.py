"""Size-limited, strict parsing of untrusted JSON, YAML and XML."""
