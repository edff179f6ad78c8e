"""The project setup wizard. Each module in ``steps`` defines one step."""
