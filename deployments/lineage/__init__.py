"""Lineage graphs that link datasets, training runs, versions, releases and deployments."""
