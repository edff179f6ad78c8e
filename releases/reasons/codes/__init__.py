"""The reason codes, by effect. A released code is never renamed or given another meaning."""
