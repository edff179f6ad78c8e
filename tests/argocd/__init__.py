"""GitOps deployments that real Argo CD controllers apply. Run them with `make test-argocd`."""
