"""Generated pipelines in act and gitlab-ci-local. Run them with `make test-runners`."""
