"""Names for JSON objects whose fields are not declared. control/replies/ declares those of the control socket."""

from typing import Any

#: A JSON object.
Plain = dict[str, Any]
#: One line of a reply, from the control socket or from the web API.
Answer = dict[str, Any]
