"""Tells the files of a site in the current directory from those of a server."""

import html
import os
import re
from pathlib import Path
from urllib.parse import unquote

from app_status import fail

MOST_FILES = 50_000
# A larger script is a bundled library, which may contain the code of a server.
MOST_SERVER_BYTES = 100_000
UNSEARCHED = {"node_modules", "bower_components", "vendor", "venv", "__pycache__"}
# A server in one of these folders is not a part of the app.
EXAMPLES = re.compile(r"(^|/)(example|sample|demo|doc|test|tool|script)s?/|\.(config|test|spec)\.")
ASSET = re.compile(
    r"""(?ix) (^|/) (readme|licen[cs]e|copying|\.well-known/.*) $ | \. (
        html?|xhtml|css|m?js|map|wasm|webmanifest|(geo|topo)?json|xml|xsl|rss|atom
        |txt|md|rst|csv|tsv|ics|vtt|srt|pdf|epub|docx?|xlsx?|pptx?|od[tsp]|zip|gz|br
        |a?png|jpe?g|jfif|gif|svg|webp|avif|bmp|ico|cur|tiff?|woff2?|ttf|otf|eot
        |mp[34]|m4[av]|og[agv]|opus|wav|flac|aac|mid|webm|mov|m3u8
        |gl(b|tf|sl)|wgsl|vert|frag|obj|mtl|stl|fbx|hdr|ktx2|bin|data?|pck|unityweb|onnx
    ) $"""
)
SERVER_PAGES = {".php", ".phtml", ".jsp", ".asp", ".aspx", ".cshtml", ".cgi"}
NODE_SERVER = (
    r"""(require\(|from )\s*["'](node:)?(https?|express|fastify|koa|hono|ws|socket\.io)["']"""
    r"|\b(Deno|Bun)\.serve\(|\bprocess\.env\.PORT\b|\.listen\(\s*(\d|(?i:port)\b)|@hapi/hapi"
)
SERVER_CODE = dict.fromkeys([".js", ".mjs", ".cjs", ".ts"], NODE_SERVER) | {
    ".py": r"(?m)^(from|import) (django|flask|fastapi|starlette|bottle|tornado|sanic|quart|cgi"
    r"|streamlit|gradio|dash|wsgiref)\b|\bweb\.Application\(|\bdef do_(GET|POST)\b",
    ".rb": r"""require ["'](sinatra|rails)""",
    ".go": r"ListenAndServe|\b(gin|echo|fiber)\.(Default|New)\(",
    ".java": r"@SpringBootApplication|HttpServ(er|let)",
    ".cs": r"WebApplication\.",
    ".rs": r"TcpListener|HttpServer|rocket::",
}
# A client imports the same modules as a server, but does not do this.
NODE_LISTENS = re.compile(r"\b(listen|serve|\w*[Ss]erver|express)\(")
LINK = re.compile(r"""(?i)\b(?:src|href)=["']?([^"'<>?#\n]{1,200})""")
ADVICE = "add a start.sh that listens on 127.0.0.1:$PORT"


def read(path: Path) -> str:
    with path.open(encoding="utf-8-sig", errors="replace") as file:
        return file.read(1 << 20)


def project_files() -> list[Path]:
    """Returns the files that are neither hidden nor installed packages."""
    found: list[Path] = []
    for folder, folders, names in os.walk("."):
        for entries in folders, names:
            entries[:] = sorted(it for it in entries if it[0] != "." and it not in UNSEARCHED)
        found += filter(os.path.isfile, (Path(folder, name) for name in names))
        if len(found) > MOST_FILES:
            fail(f"the project has more than {MOST_FILES} files; {ADVICE}")
    return found


def links(page: Path) -> set[Path]:
    """Returns the paths in the project to which a page refers."""
    text = re.sub(r"(?s)<!--.*?(-->|$)", "", read(page))
    names = (unquote(html.unescape(it)) for it in LINK.findall(text))
    local = (it for it in names if ":" not in it and not it.startswith("//"))
    return {Path(os.path.normpath(page.parent / it).lstrip("/")) for it in local}


def linked_files(files: list[Path]) -> set[Path]:
    """Returns the files that the author has published by naming them in a page."""
    found = {it for page in files if page.suffix in (".html", ".htm") for it in links(page)}
    return {it for it in found if not is_server_page(it)}


def missing_parts() -> list[str]:
    """Returns the scripts and style sheets that index.html needs and the project lacks."""
    named = map(str, links(Path("index.html")) if os.path.isfile("index.html") else [])
    parts = (it for it in named if re.fullmatch(r"[\w./-]+\.(m?js|css)", it))
    return sorted(it for it in parts if not os.path.exists(it))


def is_server_page(path: Path) -> bool:
    return path.suffix.lower() in SERVER_PAGES or "cgi-bin" in path.parts


def is_server(path: Path) -> bool:
    pattern = SERVER_CODE.get(path.suffix)
    if pattern is None or path.stat().st_size > MOST_SERVER_BYTES:
        return is_server_page(path)
    text = read(path)
    return bool(re.search(pattern, text) and (pattern != NODE_SERVER or NODE_LISTENS.search(text)))


def refuse_servers(files: list[Path]) -> None:
    """Fails if the site has a server, which would be published instead of being started."""
    servers = [it for it in files if not EXAMPLES.search(str(it)) and is_server(it)]
    if servers and (hidden := set(servers) - linked_files(files)):
        fail(f"{min(hidden)} is server-side code that Gavel cannot start; {ADVICE}")
