"""The database access of the Flask and FastAPI applications."""

from sqlalchemy import create_engine, select
from sqlalchemy.ext.automap import automap_base
from sqlalchemy.orm import Session

ENGINE = create_engine("postgresql+psycopg://postgres@127.0.0.1/postgres")
BASE = automap_base()
BASE.prepare(autoload_with=ENGINE)


def load_articles() -> list[object]:
    """Return the 20 newest articles."""
    article = BASE.classes.articles
    with Session(ENGINE) as session:
        return list(session.scalars(select(article).order_by(article.id.desc()).limit(20)))
