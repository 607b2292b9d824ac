//! Converts problem statements to sanitised HTML with MathML, which browsers display without
//! scripts, and collects their samples.
//!
//! **Invariants**: Only the statement's directory and the samples are read. The HTML contains no
//! scripts, no `style` and no external images. Everything that could not be converted is reported.

#![forbid(unsafe_code)]

mod converters;
mod directory;
mod figures;
mod formulas;
mod html;
mod markdown;
mod patterns;
mod rendering;
mod samples;
mod tex;
mod words;

pub use directory::{Attachment, Content};
pub use rendering::{Rendered, Statements};
pub use samples::Sample;
