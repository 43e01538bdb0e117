export function GET(request) {
  return Response.redirect(new URL("/done?name=redirect", request.url));
}
