"""A client for the Gavel judge. Bodies are dictionaries, which `gavel_client.types` describes."""

from ._async import AsyncGavel
from ._blocking import Gavel
from ._http import ApiError, Options
from ._webhooks import WebhookError, verify_webhook

__all__ = ["ApiError", "AsyncGavel", "Gavel", "Options", "WebhookError", "verify_webhook"]
