"""Queries on a rendered HTML page."""

from __future__ import annotations

import base64
import csv
import json
import re
from typing import Any

from bs4 import BeautifulSoup
from plotly.offline import get_plotlyjs


class ParsedPage:
    """An HTML document or fragment. Plotly's script is removed first, which saves time."""

    def __init__(self, document: str) -> None:
        self.soup = BeautifulSoup(document.replace(get_plotlyjs(), ""), "html.parser")

    def get_texts(self, selector: str) -> list[str]:
        """Return the text of each element that matches a CSS selector."""
        return [re.sub(r"\s+", " ", tag.get_text()).strip() for tag in self.soup.select(selector)]

    def get_attributes(self, selector: str, attribute: str) -> list[str]:
        """Return an attribute of each element that matches a CSS selector."""
        return [str(tag[attribute]) for tag in self.soup.select(selector)]

    def count(self, selector: str) -> int:
        """Return the number of elements that match a CSS selector."""
        return len(self.soup.select(selector))

    @property
    def section_ids(self) -> list[str]:
        return self.get_attributes("main > section", "id")

    @property
    def figures(self) -> list[dict[str, Any]]:
        return [json.loads(text) for text in self.get_attributes(".chart", "data-figure")]

    @property
    def csv_downloads(self) -> dict[str, list[list[str]]]:
        """The rows of each CSV link, including the header, by file name."""
        downloads = {}
        for link in self.soup.select("a[download]"):
            text = base64.b64decode(str(link["href"]).partition(",")[2]).decode()
            downloads[str(link["download"])] = list(csv.reader(text.splitlines()))
        return downloads

    @property
    def markup_names(self) -> set[str]:
        """The names of all elements and attributes."""
        return {name for tag in self.soup.find_all() for name in (tag.name, *tag.attrs)}
