"""Test infrastructure: servers, databases, a worker, the sandbox cluster and a browser.

Also a Django app that overrides `flush`, so that transactional tests can restore the database.
"""
