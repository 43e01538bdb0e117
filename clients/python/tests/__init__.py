"""The tests of the package. clients/test/run.sh runs them against the real tool server."""
