//! Parameters as Rails reads them: of the body and the query together, and any value may be a text. Also base64 as Ruby has it.

use actix_web::{HttpRequest, web};
use base64::engine::general_purpose::{NO_PAD, STANDARD};
use base64::engine::{Engine, GeneralPurpose};
use futures_util::{StreamExt, TryStreamExt, stream};
use serde_json::{Map, Value};

use crate::http::bodies;
use crate::http::error::{ApiError, Code};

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
    pub(super) async fn read(
        request: &HttpRequest,
        payload: web::Payload,
        most: usize,
    ) -> Result<Self, ApiError> {
        // Nothing watches over the body of a GET.
        if request.method().is_safe() {
            return Ok(Self::of_query(request));
        }
        let body = bodies::read(request, payload, most).await?.freeze();
        let mut all = if body.is_empty()
            || bodies::is_of_type(request, "application/x-www-form-urlencoded")
        {
            Self::of_form(&body)
        } else if bodies::is_of_type(request, "multipart/form-data") {
            Self::of_parts(request, body)
                .await
                .map_err(|it| ApiError::new(Code::InvalidRequest, it.to_string()))?
        } else {
            bodies::json(&body)?.into()
        };
        all.0.extend(Self::of_query(request).0);
        Ok(all)
    }

    pub(super) fn of_query(request: &HttpRequest) -> Self {
        Self::of_form(request.query_string().as_bytes())
    }

    fn of_form(text: &[u8]) -> Self {
        Self(
            url::form_urlencoded::parse(text)
                .map(|(name, value)| (name.into(), value.into()))
                .collect(),
        )
    }

    async fn of_parts(
        request: &HttpRequest,
        body: web::Bytes,
    ) -> Result<Self, actix_multipart::MultipartError> {
        let (mut parts, mut all) = (
            actix_multipart::Multipart::new(request.headers(), stream::iter([body]).map(Ok)),
            Map::new(),
        );
        while let Some(part) = parts.try_next().await? {
            let name = part.name().unwrap_or_default().to_owned();
            all.insert(
                name,
                String::from_utf8_lossy(&part.try_collect::<Vec<_>>().await?.concat()).into(),
            );
        }
        Ok(Self(all))
    }

    /// Any value but null, a list and an object.
    pub(super) fn text(&self, name: &str) -> Option<String> {
        match self.0.get(name)? {
            Value::String(text) => Some(text.clone()),
            Value::Null | Value::Array(_) | Value::Object(_) => None,
            other => Some(other.to_string()),
        }
    }

    /// The same, unless it is blank.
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

    /// Takes out a list of objects. Of a longer one than `most` it takes one more.
    pub(super) fn list(&mut self, name: &str, most: usize) -> Option<Vec<Self>> {
        let Value::Array(all) = self.0.remove(name)? else {
            return None;
        };
        Some(all.into_iter().take(most + 1).map(Into::into).collect())
    }
}

/// Never fails: what is no letter of base64 is passed over.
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

/// In lines of 60 letters, each with its end.
pub(super) fn encode(bytes: &[u8]) -> String {
    bytes
        .chunks(45)
        .map(|line| STANDARD.encode(line) + "\n")
        .collect()
}
