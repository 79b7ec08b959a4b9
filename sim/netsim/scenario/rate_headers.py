"""Reads the unit of request rates from the name of their column.

A unit consists of whole words, as in `req/5min`, `requestsPerHour` or `krps`. A URL path, as in
`GET /home`, is none. A name without a unit means requests per second.
"""

from __future__ import annotations

import re

_SECONDS_BY_PERIOD = {
    "ms|millisecond": 0.001,
    "s|sec|second": 1,
    "m|min|minute": 60,
    "h|hr|hour": 3600,
    "d|day": 86_400,
    "w|wk|week": 604_800,
}
_FACTOR_BY_WORD = {"k": 1e3, "thousand": 1e3, "thousands": 1e3, "million": 1e6, "millions": 1e6}
_PERIOD = f"(?:{'|'.join(_SECONDS_BY_PERIOD)})s?"
_COUNTED = "(?:req|request|hit|call|query|queries|op|view|pageview|visit|transaction|count|rate)s?"
#: What follows a method, and a word with a host or several slashes.
_PATH_PATTERN = re.compile(
    r"\b(?:GET|HEAD|POST|PUT|PATCH|DELETE|OPTIONS)\s+[^\s(\[]*/[^\s(\[]*"
    r"|(?<!\S)[^\s(\[]*(?:\w\.[a-z]{2,}/|://)[^\s(\[]*|(?<![\w/])/[\w.{}:*-]+/[^\s(\[]*|\"/[^\"]*\""
)
_DENOMINATOR_PATTERN = re.compile(r"(?:(\w+) )?(?<!\S)(per|/) (?:(\d+(?:\.\d+)?) )?([a-z]+)\b")
#: Words that change the meaning of a number in a way that the name leaves open.
_UNCLEAR_PATTERN = re.compile(
    rf"\b(?:[mg]{_COUNTED}|[kmg]i?b|[kmg]?bits?|[kmg]bps|[mg][rq]p[smhd]|x 10+|0{{3}})\b"
)
_IMPLIED_PERIOD_PATTERN = re.compile(r"\b(?:hourly|daily|weekly|monthly|minute|hour|day)\b")


def parse_rate_unit_per_s(name: str) -> float | None:
    """Return the req/s that a 1 in a column stands for, or None if its unit is not understood."""
    text = _split_into_words(_PATH_PATTERN.sub(" ", name))
    periods_s = set()
    for counted, separator, count, word in _DENOMINATOR_PATTERN.findall(text):
        if period_s := _find_period_s(word):
            periods_s.add(float(count or 1) * period_s)
            continue
        is_long_period = counted and word in ("mo", "month", "y", "yr", "year")
        is_ratio = re.search(rf"(?i)(?<![a-z])k?{_COUNTED}(?:/| / ){count}\W?{word}", name)
        if separator == "per" or is_long_period or is_ratio:
            return None
    if not periods_s and _IMPLIED_PERIOD_PATTERN.search(re.sub(r"/ \w+", "", text)):
        return None
    if len(periods_s) > 1 or 0 in periods_s or _UNCLEAR_PATTERN.search(text):
        return None
    factor = max(_FACTOR_BY_WORD.get(word, 1) for word in text.split(" "))
    return factor / max(periods_s, default=1)


def _split_into_words(name: str) -> str:
    """Return a name in lower case, with abbreviations spelled out and a space between words."""
    spaced = re.sub(r"(?<=[a-z]{2})(?=[A-Z])", " ", name).lower()
    text = " ".join(re.findall(r"\d+(?:\.\d+)?|[^\W\d_]+|/", spaced))
    text = re.sub(r"\b(k?)[rqt]p([smhd])\b", r"\1req per \2", text)
    text = re.sub(rf"\b(k?{_COUNTED})?per({_PERIOD})\b", r"\1 per \2", text)
    return re.sub(rf"\bk({_COUNTED})\b", r"k \1", text)


def _find_period_s(word: str) -> float | None:
    periods = _SECONDS_BY_PERIOD.items()
    return next((s for names, s in periods if re.fullmatch(f"(?:{names})s?", word)), None)
