"""Recognizes text that may be a secret, so that it stays out of every output."""

from __future__ import annotations

import re
from collections.abc import Sequence

#: The name of a variable, label or option whose value is likely a secret.
SECRET_NAME_PATTERN = re.compile(
    r"pass|pwd|(?<![a-z])pw(?![a-z])|secret|token|credential|auth|private|key|cert|dsn|salt",
    re.IGNORECASE,
)
#: A long word with both letters and digits.
TOKEN_PATTERN = re.compile(r"(?=\w*\d)(?=\w*[A-Za-z])[\w-]{16,}")
#: Each matches a likely secret in a line, after the text in its first group.
_SECRET_VALUE_PATTERNS = (
    # The rest of a line that sets a variable of such a name, which may have spaces.
    rf"""^([ +-]*["']?[A-Z\d_]*(?i:{SECRET_NAME_PATTERN.pattern})[A-Z\d_]*(?:=|: +))[^\s\[{{].*""",
    # Any other value after such a name. It ends with its quotes, or else at a space.
    rf"""(?i)((?:{SECRET_NAME_PATTERN.pattern})[\w.-]*["']?(?:[=:,] *| +)["']?)(?!true\b|false\b)"""
    r"""(?:(?<=")[^"]+(?=")|(?<=')[^']+(?=')|(?:bearer |basic )?[^\s"'\[{=][^\s"']*?"""
    r"""(?=[\s"']|[,\]}]+(?:\s|$)|$))""",
    # The short password options of database clients.
    r"""((?:mysql|mariadb|mongo|-cli\b).*?[\s"']-[pa][\s"',]*)[^\s"']+""",
    # The user and password of a URL or of `curl -u`.
    r"(://)[^\s/]+(?=@)",
    r"""((?<!\S)(?:-u|--user)[ =]["']?)[^\s:]+:[^\s"']+""",
    # The path and query of a URL, such as a webhook's, if they mix letters and digits.
    r"""(://[^\s/]+/)[^\s"']*(?:[A-Za-z]{2}\d|\d[A-Za-z])[^\s"']*""",
    # A variable's value that mixes them too, or has a `$` within a word.
    r"""(\b[A-Z][A-Z\d_]+(?:=|: +)["']?)(?!-)(?:[\w+=$-]|\$\{[^{}]*\})*"""
    r"""(?:\w\$[^{]|[A-Za-z]\d[A-Za-z\d])[^\s"']*""",
    # A token under any name. The digest of an image is none.
    r"(\b)(?<!sha256:)(?=[A-Za-z]*\d)(?=\d*[A-Za-z])[A-Za-z\d]{16,}",
)
#: The parts of a proxy's configuration that name a service, which may well be called `auth`.
_ROUTING_PATTERN = re.compile(
    r"((?:proxy|fastcgi|uwsgi|scgi|grpc)_pass +(?:\w+://)?\$?[\w.:-]+;"
    r"|(?:set \$upstream_\w+|zone [\w-]+) [\w.:-]+;"
    r"|^[ +-]\s*server(?:-template +\S+ +[\d-]+| +[\w.-]+)? +[\w.-]+:\d+(?![^\s;])"
    r"""|traefik\.http\.routers\.[\w-]+\.middlewares["']?[=:] *["']?[\w@,-]+"""
    r"|traefik\.http\.\w+\.[\w-]+(?=\.(?:retry|loadbalancer\.(?:strategy|\w*check(?!\.head)))))"
)
#: Numbers, UUIDs, hashes, tokens and email addresses, but not `v2`, `oauth2` or `getUserName`.
_IDENTIFIER_PATTERN = re.compile(r"^\d|\d.*\d|[@%=;:]|.{40}|^(?=.{8})(?=.*[A-Z]).*\d[A-Za-z]")
#: The segment after one of these is usually a person's name or a token.
_PERSONAL_PARENT_PATTERN = re.compile(
    r"u|~|(user|profile|member|account|people|invite|invitation|token|share|key|\w*hook)s?"
    r"|.*(reset|verify|confirm|activate|unsubscribe).*",
    re.IGNORECASE,
)
#: A path segment is shown only if this many requests have it, and this share of all.
MIN_REQUESTS_PER_SEGMENT, MIN_SHARE_PER_SEGMENT = 5, 0.002
MIN_SHARE_OF_SMALL_SAMPLE = 0.02
#: The share that a segment needs where names and tokens are expected, as `me` in `/users/me`.
MIN_SHARE_PER_PERSONAL_SEGMENT = 0.1


def mask_secrets(text: str) -> str:
    """Replace the likely secrets in a line of a file or in a command by `***`."""
    parts = _ROUTING_PATTERN.split(text)
    for pattern in _SECRET_VALUE_PATTERNS:
        parts[::2] = [re.sub(pattern, r"\1***", each) for each in parts[::2]]
    return "".join(parts)


def hide_token(name: str) -> str:
    """Return the name of an option, unless it may be a secret value that starts with dashes."""
    return "an option" if any(map(TOKEN_PATTERN.search, re.split(r"[_.-]", name))) else name


def is_identifier(segment: str) -> bool:
    """Return whether a segment of a URL path looks like an ID or a token, however often it is."""
    return bool(_IDENTIFIER_PATTERN.search(segment))


def is_shared_segment(
    path: Sequence[str], requests: float, total_requests: float, *, is_sample: bool = False
) -> bool:
    """Return whether so many requests start with a path that its last segment is no secret.

    In a small sample of the requests (`is_sample`), each stands for many.
    """
    is_personal = len(path) > 1 and _PERSONAL_PARENT_PATTERN.fullmatch(path[-2])
    if is_personal and re.search(r"[^a-z_-]", path[-1]):
        return False
    share = MIN_SHARE_PER_PERSONAL_SEGMENT if is_personal else MIN_SHARE_PER_SEGMENT
    least: float = MIN_REQUESTS_PER_SEGMENT
    if is_sample and not is_personal:
        least = min(least, MIN_SHARE_OF_SMALL_SAMPLE * total_requests)
    return requests >= max(least, share * total_requests)
