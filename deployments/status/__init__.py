"""What Gatehouse may claim about an environment: only what it applied, compared or observes."""
