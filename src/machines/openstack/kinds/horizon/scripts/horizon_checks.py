"""The checks of Horizon, which has no catalog entry."""

from pods.cloud_checks import CheckError, Context, monitored


@monitored("horizon", "read")
def read_sign_in_page(context: Context) -> None:
    url = context.service["url"] + "/auth/login/"
    if "csrfmiddlewaretoken" not in context.member.session.get(url, authenticated=False).text:
        raise CheckError(f"{url} does not return the sign-in form")
