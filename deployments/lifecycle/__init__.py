"""State transitions of deployments, reported results and task queuing."""
