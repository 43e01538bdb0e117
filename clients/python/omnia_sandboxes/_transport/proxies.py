"""What to say about an error response that comes from a proxy in front of the gateway."""

from aiohttp import ClientResponse

CHART = "(Helm value gateway.ingress.controller)"
REMEDIES: list[tuple[tuple[int, ...], str]] = [
    ((413,), f"raise its limit on request bodies {CHART}"),
    ((408, 499, 504), f"raise its timeouts {CHART}"),
    ((502, 503), f"check that the gateway is ready, and raise the proxy's timeouts {CHART}"),
    ((407,), "give its user and password in OMNIA_SANDBOX_PROXY or the Client's proxy"),
    ((401, 403), "have it pass requests on without a sign-in or a filter of its own"),
]
OTHER_REMEDY = "check the scheme and the host in OMNIA_SANDBOX_GATEWAY or the Client's url, and the proxy's routes"


def describe(response: ClientResponse, text: str) -> str:
    """Returns the message for an error that is not JSON. The gateway's own are plain text with nosniff."""
    kind = response.content_type
    if kind != "text/html" and response.headers.get("X-Content-Type-Options") == "nosniff":
        return f"HTTP {response.status}: {text}"
    said = response.reason if kind == "text/html" or not text else " ".join(text.split())[:200]
    remedy = next((remedy for statuses, remedy in REMEDIES if response.status in statuses), OTHER_REMEDY)
    return f"HTTP {response.status}: {said}; this came from a proxy in front of the gateway: {remedy}"
