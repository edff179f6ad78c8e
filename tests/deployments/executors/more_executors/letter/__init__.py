"""An example of a custom executor, laid out like a folder in deployments/executors."""
