//! Parses parameters as Rails does: body and query are merged, and any value may be a string. Also
//! implements Ruby's base64 behaviour.

use actix_multipart::{Multipart, MultipartError};
use actix_web::{HttpRequest, web};
use base64::engine::general_purpose::{NO_PAD, STANDARD};
use base64::engine::{Engine, GeneralPurpose};
use futures_util::{StreamExt, TryStreamExt, stream};
use judging::json;
use serde_json::{Map, Value};

use super::Foreign;
use crate::error::{ApiError, Code};
use crate::middleware::bodies;
use crate::middleware::bodies::{Body, Reservation};

/// The maximum number of fields in a form or query. Judge0 has about thirty.
const MAX_FIELDS: usize = 1000;
/// The memory of a field besides its name and value.
const FIELD_BYTES: usize = 160;
/// The JSON overhead of a submission with the largest number of testcases.
const SUBMISSION_BYTES: usize = 96 << 10;

#[derive(Default)]
pub(super) struct Params(pub(super) Map<String, Value>);

impl From<Value> for Params {
    fn from(value: Value) -> Self {
        match value {
            Value::Object(all) => Self(all),
            _ => Self::default(),
        }
    }
}

impl Params {
    /// Reads the body and the query. The reservation accounts for the body.
    pub(super) async fn read(
        foreign: &Foreign,
        request: &HttpRequest,
        payload: web::Payload,
    ) -> Result<(Self, Option<Reservation>), ApiError> {
        // The body of a GET has no timeout, so it is not read.
        if request.method().is_safe() {
            return Ok((Self::of_query(request), None));
        }
        let max = foreign.system.max_run_body;
        let body = bodies::read(request, payload, max).await?;
        let (mut all, reservation) = if body.bytes.is_empty()
            || bodies::is_of_type(request, "application/x-www-form-urlencoded")
        {
            Form::new(body, max).urlencoded()?
        } else if bodies::is_of_type(request, "multipart/form-data") {
            Form::new(body, max).multipart(request).await?
        } else {
            let allowance = json_allowance(foreign, request);
            let (json, reservation) = body.parse(|it| json::parse_bounded(it, allowance))?;
            (json.into(), reservation)
        };
        all.0.extend(Self::of_query(request).0);
        Ok((all, Some(reservation)))
    }

    pub(super) fn of_query(request: &HttpRequest) -> Self {
        let fields = url::form_urlencoded::parse(request.query_string().as_bytes());
        let fields = fields.take(MAX_FIELDS);
        Self(
            fields
                .map(|(name, value)| (name.into(), value.into()))
                .collect(),
        )
    }

    /// Returns a scalar value as text. Returns `None` for null, lists and objects.
    pub(super) fn text(&self, name: &str) -> Option<String> {
        match self.0.get(name)? {
            Value::String(text) => Some(text.clone()),
            Value::Null | Value::Array(_) | Value::Object(_) => None,
            other => Some(other.to_string()),
        }
    }

    /// Like `text`, but returns `None` for a blank value.
    pub(super) fn present(&self, name: &str) -> Option<String> {
        self.text(name).filter(|it| !it.trim().is_empty())
    }

    pub(super) fn flag(&self, name: &str) -> Option<bool> {
        Some(!["0", "f", "false", "off"].contains(&self.present(name)?.to_lowercase().as_str()))
    }

    pub(super) fn bytes(&self, name: &str, is_base64: bool) -> Option<Vec<u8>> {
        self.text(name).map(|text| {
            if is_base64 {
                decode(&text)
            } else {
                text.into()
            }
        })
    }

    /// Removes and returns a list of objects, truncated to `most + 1` so that callers can detect an
    /// excess.
    pub(super) fn list(&mut self, name: &str, max: usize) -> Option<Vec<Self>> {
        let Value::Array(all) = self.0.remove(name)? else {
            return None;
        };
        Some(all.into_iter().take(max + 1).map(Into::into).collect())
    }
}

/// A batch may have as many values as the configured number of submissions needs.
fn json_allowance(foreign: &Foreign, request: &HttpRequest) -> usize {
    if !request.path().ends_with("/batch") {
        return json::BASE_MEMORY_OVERHEAD_BYTES;
    }
    let submissions = foreign.settings.number("max_submission_batch_size") as usize;
    json::BASE_MEMORY_OVERHEAD_BYTES.max(submissions.saturating_mul(SUBMISSION_BYTES))
}

/// Decodes a form. Its fields count against the limit of the body too: a byte that is not UTF-8
/// becomes three.
struct Form {
    body: Body,
    max: usize,
    fields: Map<String, Value>,
    count: usize,
    decoded_bytes: usize,
}

impl Form {
    fn new(body: Body, max: usize) -> Self {
        Self {
            body,
            max,
            fields: Map::new(),
            count: 0,
            decoded_bytes: 0,
        }
    }

    fn urlencoded(mut self) -> Result<(Params, Reservation), ApiError> {
        let bytes = std::mem::take(&mut self.body.bytes);
        for (name, value) in url::form_urlencoded::parse(&bytes) {
            self.add(name.into(), value.into())?;
        }
        self.finish(bytes.len())
    }

    async fn multipart(mut self, request: &HttpRequest) -> Result<(Params, Reservation), ApiError> {
        let invalid =
            |error: MultipartError| ApiError::new(Code::InvalidRequest, error.to_string());
        let bytes = web::Bytes::from(std::mem::take(&mut self.body.bytes));
        let length = bytes.len();
        let mut parts = Multipart::new(request.headers(), stream::iter([bytes]).map(Ok));
        while let Some(mut part) = parts.try_next().await.map_err(invalid)? {
            let mut content = Vec::new();
            while let Some(piece) = part.try_next().await.map_err(invalid)? {
                content.extend_from_slice(&piece);
            }
            let name = part.name().unwrap_or_default().to_owned();
            self.add(name, String::from_utf8_lossy(&content).into())?;
        }
        self.finish(length)
    }

    fn add(&mut self, name: String, value: String) -> Result<(), ApiError> {
        self.count += 1;
        self.decoded_bytes += name.len() + value.len();
        if self.count > MAX_FIELDS {
            let message = format!("the form has more than {MAX_FIELDS} fields");
            return Err(ApiError::new(Code::BodyTooLarge, message));
        }
        if self.decoded_bytes > self.max {
            return Err(bodies::too_large());
        }
        self.fields.insert(name, value.into());
        Ok(())
    }

    fn finish(mut self, body_bytes: usize) -> Result<(Params, Reservation), ApiError> {
        let bytes = self.decoded_bytes + self.count * FIELD_BYTES;
        self.body
            .reservation
            .grow(bytes.saturating_sub(body_bytes))?;
        Ok((Params(self.fields), self.body.reservation))
    }
}

/// Decodes base64 leniently, skipping invalid characters.
fn decode(text: &str) -> Vec<u8> {
    const LENIENT: GeneralPurpose = GeneralPurpose::new(
        &base64::alphabet::STANDARD,
        NO_PAD.with_decode_allow_trailing_bits(true),
    );
    let letters = text.bytes().take_while(|it| *it != b'=');
    let mut letters: Vec<u8> = letters
        .filter(|it| it.is_ascii_alphanumeric() || b"+/".contains(it))
        .collect();
    if letters.len() % 4 == 1 {
        letters.pop();
    }
    LENIENT.decode(letters).unwrap_or_default()
}

/// Encodes base64 in lines of 60 characters, each ending in a newline.
pub(super) fn encode(bytes: &[u8]) -> String {
    bytes
        .chunks(45)
        .map(|line| STANDARD.encode(line) + "\n")
        .collect()
}
