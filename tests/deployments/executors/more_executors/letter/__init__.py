"""An example of a custom executor, laid out like a folder in deployments/executors.

executor.py is exactly as released in version 0.2. Do not edit it: it verifies that third-party
executors keep working.
"""
