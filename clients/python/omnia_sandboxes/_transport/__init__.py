"""Carries requests to the gateway: connections, HTTP, MCP and streams, with their retries and errors."""
