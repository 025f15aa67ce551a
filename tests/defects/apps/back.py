"""The shop's back end, which responds with its time."""
import time

from web import serve

serve(lambda: (200, str(time.time())))
