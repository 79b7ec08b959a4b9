"""A Flask page that lists 20 rows through the SQLAlchemy ORM and a Jinja template."""

from articles import load_articles
from flask import Flask

app = Flask(__name__)
PAGE = app.jinja_env.from_string(
    "{% for row in rows %}<h2>{{ row.title }}</h2><p>{{ row.body }}</p>{% endfor %}"
)


@app.get("/")
def list_articles() -> str:
    """Render the newest articles."""
    return PAGE.render(rows=load_articles())
