"""MkDocs hook that gives the site the repository's layout, so that relative links work in both."""

import os
import pathlib
import re

from mkdocs.structure.files import File, Files

ROOT = pathlib.Path(__file__).resolve().parents[2]
# The pattern for results/ is not recursive, because runs write their output below that directory.
PAGES = ["*.md", "docs/**/*.md", "results/*.md"]
RELATIVE_LINK = re.compile(r"\]\(([\w.][\w./+-]*)[#)]")


def on_files(files, config):
    """Returns the theme's files, the pages, and the images and other files that the pages link to."""
    pages = {page for pattern in PAGES for page in ROOT.glob(pattern)}
    linked = {
        pathlib.Path(os.path.normpath(page.parent / target))
        for page in pages
        for target in RELATIVE_LINK.findall(page.read_text(encoding="utf-8"))
    }
    theme = [file for file in files if file.src_dir != config.docs_dir]
    content = [
        File(str(path.relative_to(ROOT)), str(ROOT), config.site_dir, config.use_directory_urls)
        for path in sorted(pages | linked)
        if path.is_file() and path.is_relative_to(ROOT)
    ]
    return Files(theme + content)
