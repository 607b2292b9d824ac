"""Stops the fuzzer from triggering webhooks by removing the scheme from every generated URL."""

import schemathesis


def defuse(value):
    if isinstance(value, dict):
        if isinstance(value.get("url"), str):
            value["url"] = value["url"].replace(":", "")
        value = list(value.values())
    if isinstance(value, list):
        for item in value:
            defuse(item)


@schemathesis.hook
def before_call(context, case, kwargs):
    defuse(case.body)
