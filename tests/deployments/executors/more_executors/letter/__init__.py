"""An executor of the tests: what a folder more in deployments/executors would be."""
