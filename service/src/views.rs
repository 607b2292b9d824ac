//! The JSON representations returned to callers. The table in `fields.rs` determines which fields
//! each audience sees.

mod fields;
#[cfg(test)]
mod tests;
pub mod times;

pub use fields::AudienceView;
pub(super) use fields::sees;
