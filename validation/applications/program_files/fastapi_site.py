"""A FastAPI endpoint that lists 20 rows through the SQLAlchemy ORM and a Pydantic model."""

from articles import load_articles
from fastapi import FastAPI
from pydantic import BaseModel

app = FastAPI()


class Article(BaseModel):
    """An article in the response."""

    id: int
    title: str
    body: str


@app.get("/", response_model=list[Article])
def list_articles() -> list[object]:
    """Return the newest articles."""
    return load_articles()
