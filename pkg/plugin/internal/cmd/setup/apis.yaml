# The presets of --api. Paths are relative to the URL, which is what the API's SDKs call their base URL. Without a
# header, the key is sent as a bearer token.
anthropic:
  url: https://api.anthropic.com
  urlVariable: ANTHROPIC_BASE_URL
  # Without the second, Claude Code begins with a check for hosts that only a subscription needs.
  keyVariables: [ANTHROPIC_API_KEY, ANTHROPIC_AUTH_TOKEN]
  header: X-Api-Key
  requests:
    - {methods: [POST], paths: [/v1/messages, /v1/messages/count_tokens]}
openai:
  url: https://api.openai.com/v1
  urlVariable: OPENAI_BASE_URL
  keyVariables: [OPENAI_API_KEY]
  requests:
    - {methods: [POST], paths: [/responses, /responses/compact, /chat/completions]}
    - {methods: [GET], paths: [/responses], webSocket: true}
