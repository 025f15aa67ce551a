"""A web program that fails in several ways, on request."""
import json
import sys
import urllib.error
import urllib.request

from harness import HANG_S

# It passes its health check at /, fails /500, drops /502 without a response, and obeys two files.
APP = """
import http.server, os, sys
if os.path.exists(sys.argv[1] + "/crash") or os.environ.get("CRASH"):
    sys.exit("no STRIPE_KEY")
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        if self.path != "/502":
            self.send_response(500 if self.path == "/500" or os.path.exists(sys.argv[1] + "/sick") else 200)
            self.end_headers()
http.server.ThreadingHTTPServer((os.environ["HOST"], int(os.environ["PORT"])), Handler).serve_forever()
"""


def serve(lab, name, directory, *words):
    return json.loads(lab.cais("serve", name, "--json", "--count", 1, *words, "--", sys.executable, "-c", APP, directory).stdout)["url"]


def status_of(url):
    try:
        with urllib.request.urlopen(url, timeout=HANG_S) as response:
            return response.status
    except urllib.error.HTTPError as error:
        return error.code
