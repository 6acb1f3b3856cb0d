"""The references to variables, written $(NAME), in a container's command, arguments and environment."""

import re
from collections.abc import Mapping

_VARIABLE = re.compile(r"\$\$|\$\(([^)]*)\)")


def expand(text: str, variables: Mapping[str, str]) -> str:
    """Replace $(NAME) by its value if there is one. $$ is one $, so $$(NAME) becomes $(NAME)."""
    return _VARIABLE.sub(lambda m: "$" if m[0] == "$$" else variables.get(m[1], m[0]), text)


def names_in(text: str) -> list[str]:
    """Returns the names of the variables to which a text refers."""
    return [match[1] for match in _VARIABLE.finditer(text) if match[0] != "$$"]
