# The generator does not know this media type, and would warn.
content_type_overrides:
  application/openmetrics-text: text/plain
