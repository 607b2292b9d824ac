# Runs the guide to integrating a platform. Its receiver imports the Python library's verifier from
# the source tree, so that the test need not install the library's HTTP dependencies.
mkdir gavel_client
ln -s "$REPOSITORY"/clients/python/gavel_client/{_webhooks,types}.py gavel_client/
echo 'from ._webhooks import WebhookError, verify_webhook' >gavel_client/__init__.py

guide
