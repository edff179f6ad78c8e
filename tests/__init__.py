"""The test suite. Each test is named after the behavior that it checks."""
