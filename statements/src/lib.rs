//! Problem statements as clean HTML with MathML, which a page shows without a script, and their samples.
//!
//! **Invariants**: nothing is read outside of a statement's directory and the samples; the HTML has no script, no `style` and no foreign
//! picture; what could not be converted is named.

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
