//! Finds the API key in a request. Each product and each of its hosted services has its own header.

use actix_web::HttpRequest;

use super::{CompatApi, header, judge0};

/// The headers of the marketplaces that host Judge0: RapidAPI and AllThingsDev.
const HOSTED_JUDGE0: [&str; 2] = ["X-RapidAPI-Key", "X-ApiHub-Key"];
/// RapidAPI also takes its key as this query parameter.
const HOSTED_JUDGE0_PARAMETER: &str = "rapidapi-key";

/// A token that a request offers as its key.
pub(super) struct SentKey {
    /// The name of the header or query parameter.
    pub(super) place: &'static str,
    pub(super) token: String,
    /// Whether it may be meant for a hosted service. If Gavel does not know such a token, the
    /// request may still run as the API's `account`.
    pub(super) may_be_foreign: bool,
}

/// Returns the header in which the original product takes its key.
pub(super) fn own_header(api: CompatApi) -> &'static str {
    match api {
        CompatApi::Judge0 => "X-Auth-Token",
        _ => "X-Api-Key",
    }
}

/// Returns all tokens of a request, in the order in which they are tried. Applications that support
/// several services fill the other headers with placeholders, or with their own session's token.
pub(super) fn sent(api: CompatApi, request: &HttpRequest) -> Vec<SentKey> {
    let own = match api {
        CompatApi::Judge0 => judge0::token(request, own_header(api)),
        _ => header(request, own_header(api)),
    };
    // The scheme is optional, because Piston's public server takes a bare token.
    let authorization = header(request, "Authorization")
        .and_then(|value| value.rsplit(' ').next().map(str::to_owned));
    // Piston's clients and CodeRunner come with keys for public servers.
    let has_public_server = matches!(api, CompatApi::Piston | CompatApi::Jobe);
    let mut places = vec![
        (own_header(api), own, has_public_server),
        ("Authorization", authorization, has_public_server),
    ];
    if api == CompatApi::Judge0 {
        places.extend(HOSTED_JUDGE0.map(|name| (name, header(request, name), true)));
        let in_query = judge0::token(request, HOSTED_JUDGE0_PARAMETER);
        places.push((HOSTED_JUDGE0_PARAMETER, in_query, true));
    }
    let present = places
        .into_iter()
        .filter_map(|(place, token, may_be_foreign)| {
            Some(SentKey {
                place,
                token: token?,
                may_be_foreign,
            })
        });
    present.collect()
}
