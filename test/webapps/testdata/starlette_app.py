"""A form that posts to /items, which Starlette redirects to /items/. The result shows the address that the app sees."""

from urllib.parse import parse_qs

from starlette.applications import Starlette
from starlette.responses import HTMLResponse, PlainTextResponse
from starlette.routing import Route


async def form(request):
    return HTMLResponse(
        '<form method="post" action="/items"><label>Name <input name="name"></label><button>Send</button>'
    )


async def items(request):
    name = parse_qs((await request.body()).decode())["name"][0]
    lines = [f"Hello, {name}", f"url: {request.url}"]
    for header, value in sorted(request.headers.items()):
        if header in ("origin", "referer") or "forwarded" in header:
            lines.append(f"{header}: {value}")
    return PlainTextResponse("\n".join(lines))


app = Starlette(routes=[Route("/", form), Route("/items/", items, methods=["POST"])])
