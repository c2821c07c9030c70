"""Hooks for mkdocs: publish the files outside docs/ that pages link to, and check the navigation and all anchors."""

import logging
import os
import re
from pathlib import Path
from urllib.parse import unquote

from mkdocs.structure.files import File

log = logging.getLogger("mkdocs.lockstep")  # with --strict, a warning fails the build
CHANGELOG = "CHANGELOG.md"  # the one file outside docs/ that is a page of the site
UPWARD_LINK = re.compile(r"\]\((\.\./[^)#\s]+)(#[^)\s]*)?\)")


def outside(page, link, docs):
    """Returns the target of a link and its place in the site, or None unless it is a file outside the manual."""
    docs = Path(docs).resolve()
    target = (Path(page.abs_src_path).parent / link).resolve()
    if docs in target.parents or not target.is_file():
        return None
    if target == docs.parent / CHANGELOG:
        return target, CHANGELOG
    return target, f"source/{target.relative_to(docs.parent)}.txt"  # browsers show a .txt instead of saving it


def on_files(files, config):
    for test in [f for f in files if f.src_uri.endswith(".go")]:
        files.remove(test)
    for page in files.documentation_pages():
        for link, _ in UPWARD_LINK.findall(Path(page.abs_src_path).read_text("utf-8")):
            found = outside(page, link, config.docs_dir)
            if found and found[1] not in files.src_uris:
                copy = File(found[1], config.docs_dir, config.site_dir, config.use_directory_urls)
                copy.abs_src_path = str(found[0])
                files.append(copy)
    return files


def on_nav(nav, config, files):
    listed = {page.file.src_uri for page in nav.pages}
    for page in files.documentation_pages():
        if page.src_uri not in listed and not page.src_uri.startswith(("contributing/", "design/")):
            log.warning("%s is not in the nav of mkdocs.yml", page.src_uri)


def anchor_entries(markdown):
    """Makes each name in the first column of a table a link to itself. A key outside [cluster.NAME] has its table as a prefix."""
    prefix, taken = "", set()

    def anchor(match):
        name = prefix + match[1]
        if name in taken:
            return match[0]
        taken.add(name)
        return f'<a id="{name}" href="#{name}">{match[0]}</a>'

    lines = []
    for line in markdown.splitlines():
        if line.startswith("## "):
            table = re.search(r"([a-z]+)\]", line)
            prefix = f"{table[1]}-" if table else ""
        if line.startswith("| `"):
            names, bar, rest = line.partition(" | ")
            line = re.sub(r"`(\w+)`", anchor, names) + bar + rest
        lines.append(line)
    return "\n".join(lines)


def on_page_markdown(markdown, page, config, files):
    def to_copy(match):
        found = outside(page.file, match[1], config.docs_dir)
        return f"]({os.path.relpath(found[1], os.path.dirname(page.file.src_uri) or '.')})" if found else match[0]

    if page.file.src_uri == CHANGELOG:
        return markdown.replace("](docs/", "](")
    if page.file.src_uri == "reference/configuration.md":  # lockstepd prints this page, so it names other pages by their path
        markdown = re.sub(r"(?<=[Ss]ee )docs/(([\w/-]+)\.md(?:#[\w-]+)?)", r"[\2](../\1)", markdown)
        markdown = anchor_entries(markdown)
    markdown = re.sub(r'<a id="([\w-]+)"></a>(`\w+`)', r'<a id="\1" href="#\1">\2</a>', markdown)  # a code links to itself
    return UPWARD_LINK.sub(to_copy, markdown)


def on_post_build(config):
    pages = {path.resolve(): path.read_text("utf-8") for path in Path(config.site_dir).rglob("*.html")}
    for path, html in pages.items():
        for link, anchor in set(re.findall(r'href="([^":#]*)#([^"]+)"', html)):
            target = (path.parent / link).resolve() if link else path
            if f'id="{unquote(anchor)}"' not in pages.get(target, ""):
                log.warning("%s links to %s#%s, which does not exist", path.name, link, anchor)
