"""The WSGI application of the Designate API. Designate 2025.1 has no module that provides it."""

from designate.api import wsgi

application = wsgi.init_application()
