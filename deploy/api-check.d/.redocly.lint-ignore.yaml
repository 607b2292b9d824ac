# No route returns this WebSocket message. The client libraries generate their types from it.
openapi.json:
  no-unused-components:
    - "#/components/schemas/CompactMessage"
