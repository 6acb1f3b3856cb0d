"""Adds CHANGELOG.md to the site, although it lies outside the folder of the pages."""

from pathlib import Path

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files


def on_files(files: Files, config: MkDocsConfig) -> None:
    text = Path(config.docs_dir).with_name("CHANGELOG.md").read_text("utf-8")
    files.append(File.generated(config, "CHANGELOG.md", content=text.replace("](docs/", "](")))


def on_page_markdown(markdown: str, **_: object) -> str:
    return markdown.replace("../CHANGELOG.md", "CHANGELOG.md")
