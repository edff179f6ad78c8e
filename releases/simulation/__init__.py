"""Read-only evaluations: dry runs of a change and replays of a draft policy."""
