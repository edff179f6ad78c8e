"""Models in Databricks Unity Catalog."""
